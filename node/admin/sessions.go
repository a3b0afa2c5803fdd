package admin

import (
	"context"

	sessionspb "maille/proto/sessions"
)

// History is the session history, which package sessions implements. It is personal data, so even its queries are written
// to the audit log.
type History interface {
	Show(context.Context, *sessionspb.ShowRequest) (*sessionspb.ShowResponse, error)
	Networks(context.Context, *sessionspb.NetworksRequest) (*sessionspb.NetworksResponse, error)
}

// ListSessions searches the session history of all nodes.
func (s *Service) ListSessions(ctx context.Context, req *sessionspb.ListRequest) (*sessionspb.ListResponse, error) {
	return s.cfg.HelpDesk.ListSessions(ctx, req)
}

// ShowSession returns one session with its samples.
func (s *Service) ShowSession(ctx context.Context, req *sessionspb.ShowRequest) (*sessionspb.ShowResponse, error) {
	res, err := s.cfg.History.Show(ctx, req)
	s.cfg.HelpDesk.Label(res.GetSession())
	return res, err
}

// ListNetworks ranks client networks by poor time.
func (s *Service) ListNetworks(ctx context.Context, req *sessionspb.NetworksRequest) (*sessionspb.NetworksResponse, error) {
	return s.cfg.History.Networks(ctx, req)
}

// EraseSessions deletes the history of an identity on all nodes.
func (s *Service) EraseSessions(ctx context.Context, req *sessionspb.EraseRequest) (*sessionspb.EraseResponse, error) {
	return s.cfg.HelpDesk.EraseSessions(ctx, req)
}
