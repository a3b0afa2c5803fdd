package admin

import (
	"context"

	adminpb "maille/proto/admin"
	sessionspb "maille/proto/sessions"
)

// HelpDesk knows the users of the meeting service. Package helpdesk implements it.
type HelpDesk interface {
	Search(text string) *adminpb.SearchResponse
	ListMeetings(*adminpb.ListMeetingsRequest) *adminpb.ListMeetingsResponse
	ListSessions(context.Context, *sessionspb.ListRequest) (*sessionspb.ListResponse, error)
	EraseSessions(context.Context, *sessionspb.EraseRequest) (*sessionspb.EraseResponse, error)
	Label(...*sessionspb.Session)
	Title(room string) string
	ShowUser(context.Context, *adminpb.UserRequest) (*adminpb.UserReport, error)
	SignOutUser(context.Context, *adminpb.UserRequest) (*adminpb.UserReport, error)
	TransferUser(context.Context, *adminpb.UserRequest) (*adminpb.UserReport, error)
	EraseUser(context.Context, *adminpb.UserRequest) (*adminpb.UserReport, error)
}

// Search finds users and meetings.
func (s *Service) Search(_ context.Context, req *adminpb.SearchRequest) (*adminpb.SearchResponse, error) {
	return s.cfg.HelpDesk.Search(req.Text), nil
}

// ShowUser returns what is stored about a user.
func (s *Service) ShowUser(ctx context.Context, req *adminpb.UserRequest) (*adminpb.UserReport, error) {
	return s.cfg.HelpDesk.ShowUser(ctx, req)
}

// SignOutUser ends a user's sign-ins and calls.
func (s *Service) SignOutUser(ctx context.Context, req *adminpb.UserRequest) (*adminpb.UserReport, error) {
	return s.cfg.HelpDesk.SignOutUser(ctx, req)
}

// TransferUser gives a user's meetings to another.
func (s *Service) TransferUser(ctx context.Context, req *adminpb.UserRequest) (*adminpb.UserReport, error) {
	return s.cfg.HelpDesk.TransferUser(ctx, req)
}

// EraseUser deletes what is stored about a user.
func (s *Service) EraseUser(ctx context.Context, req *adminpb.UserRequest) (*adminpb.UserReport, error) {
	return s.cfg.HelpDesk.EraseUser(ctx, req)
}
