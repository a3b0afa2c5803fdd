package admin

import (
	"context"

	adminpb "maille/proto/admin"
)

// Meetings is the meeting service, which package meet implements.
type Meetings interface {
	Create(context.Context, *adminpb.CreateMeetingRequest) (*adminpb.Meeting, error)
	Show(context.Context, *adminpb.MeetingRequest) (*adminpb.Meeting, error)
	Revoke(context.Context, *adminpb.MeetingRequest) (*adminpb.Meeting, error)
	Delete(context.Context, *adminpb.MeetingRequest) (*adminpb.Meeting, error)
	TestSignIn(ctx context.Context, id string) (*adminpb.SignInTest, error)
}

// CreateMeeting adds a meeting without an owner.
func (s *Service) CreateMeeting(ctx context.Context, req *adminpb.CreateMeetingRequest) (*adminpb.Meeting, error) {
	return s.cfg.Meetings.Create(ctx, req)
}

// ListMeetings searches the meetings of all owners.
func (s *Service) ListMeetings(_ context.Context, req *adminpb.ListMeetingsRequest) (*adminpb.ListMeetingsResponse, error) {
	return s.cfg.HelpDesk.ListMeetings(req), nil
}

// ShowMeeting returns a meeting with its links.
func (s *Service) ShowMeeting(ctx context.Context, req *adminpb.MeetingRequest) (*adminpb.Meeting, error) {
	return s.cfg.Meetings.Show(ctx, req)
}

// RevokeMeeting replaces a meeting's links and PIN.
func (s *Service) RevokeMeeting(ctx context.Context, req *adminpb.MeetingRequest) (*adminpb.Meeting, error) {
	return s.cfg.Meetings.Revoke(ctx, req)
}

// DeleteMeeting deletes a meeting.
func (s *Service) DeleteMeeting(ctx context.Context, req *adminpb.MeetingRequest) (*adminpb.Meeting, error) {
	return s.cfg.Meetings.Delete(ctx, req)
}

// TestSignIn starts a test sign-in, or waits a few seconds for its result.
func (s *Service) TestSignIn(ctx context.Context, req *adminpb.SignInTest) (*adminpb.SignInTest, error) {
	return s.cfg.Meetings.TestSignIn(ctx, req.Id)
}

// Usage returns the use of all rooms by month and label.
func (s *Service) Usage(context.Context, *adminpb.UsageRequest) (*adminpb.UsageResponse, error) {
	return s.cfg.Usage()
}
