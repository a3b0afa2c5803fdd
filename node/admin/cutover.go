package admin

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	cutoverpb "maille/proto/cutover"
)

var errNoCutover = status.Error(codes.FailedPrecondition, "this node has no cutover.url; set it to LiveKit's address on all nodes, and restart them")

// SetCutover replaces the rule that divides new rooms between the nodes and LiveKit.
func (s *Service) SetCutover(ctx context.Context, rule *cutoverpb.Rule) (*cutoverpb.Rule, error) {
	if s.cfg.Cutover == nil {
		return nil, errNoCutover
	}
	return rule, s.cfg.Cutover.Set(ctx, rule)
}

// CutoverStatus compares the nodes with the LiveKit deployment behind them.
func (s *Service) CutoverStatus(ctx context.Context, _ *cutoverpb.StatusRequest) (*cutoverpb.Status, error) {
	if s.cfg.Cutover == nil {
		return nil, errNoCutover
	}
	return s.cfg.Cutover.Status(ctx), nil
}
