package meet

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/meet/directory"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// Create implements admin.Meetings, as do the other exported methods of this file.
func (s *Service) Create(ctx context.Context, q *adminpb.CreateMeetingRequest) (*adminpb.Meeting, error) {
	if !s.cfg.On() {
		return nil, status.Error(codes.FailedPrecondition, "the meeting service is off on this node; set meetings.enabled to true and restart the node")
	}
	m, err := s.create(ctx, new(meetpb.Meeting), creation{q.Title, q.Access, q.Encrypted})
	if err != nil {
		return nil, forOperator(err)
	}
	return s.withLinks(m), nil
}

// Show returns a meeting with its links.
func (s *Service) Show(_ context.Context, q *adminpb.MeetingRequest) (*adminpb.Meeting, error) {
	m, err := s.named(q)
	if err != nil {
		return nil, err
	}
	return s.withLinks(m), nil
}

// Revoke returns a meeting with new links.
func (s *Service) Revoke(ctx context.Context, q *adminpb.MeetingRequest) (*adminpb.Meeting, error) {
	m, err := s.named(q)
	if err == nil {
		m, err = s.revoke(asOperator(ctx), m)
	}
	if err != nil {
		return nil, forOperator(err)
	}
	return s.withLinks(m), nil
}

// Delete returns the meeting that it has deleted.
func (s *Service) Delete(ctx context.Context, q *adminpb.MeetingRequest) (*adminpb.Meeting, error) {
	m, err := s.named(q)
	if err == nil {
		err = s.remove(asOperator(ctx), m)
	}
	if err != nil {
		return nil, forOperator(err)
	}
	return s.desk.Describe(m), nil
}

// TestSignIn starts a test sign-in, or waits for its result.
func (s *Service) TestSignIn(ctx context.Context, id string) (*adminpb.SignInTest, error) {
	return s.api.Checker.SignIn.Test(ctx, id, s.deps.Config.MeetingsURL())
}

func asOperator(ctx context.Context) context.Context { return api.OnBehalfOf(ctx, "operator", "") }

func (s *Service) named(q *adminpb.MeetingRequest) (*meetpb.Meeting, error) {
	if m := s.api.Directory.Get(q.Id); m != nil {
		return m, nil
	}
	return nil, status.Errorf(codes.InvalidArgument, "there is no meeting %.100q; to find its ID, run:  maille meeting list", q.Id)
}

// forOperator avoids the code Unavailable, which the command line reports as an unreachable node.
func forOperator(err error) error {
	return status.Error(codes.FailedPrecondition, status.Convert(err).Message())
}

func (s *Service) withLinks(m *meetpb.Meeting) *adminpb.Meeting {
	out := s.desk.Describe(m)
	out.GuestLink = s.deps.Config.MeetingsURL() + guestPath(m)
	if m.Owner == "" {
		out.HostLink = s.deps.Config.MeetingsURL() + hostPath(m)
	}
	if s.admission.TakesCalls(m) {
		out.DialInNumber, out.Pin = s.cfg.DialInNumber, directory.PIN(m)
	}
	return out
}
