package meet

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/meet/directory"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// listLimit keeps a list of meetings within an admin response.
const listLimit = 100_000

// Create implements admin.Meetings, as do List, Show, Revoke and Delete.
func (s *Service) Create(ctx context.Context, q *adminpb.CreateMeetingRequest) (*adminpb.Meeting, error) {
	if !s.cfg.On() {
		return nil, status.Error(codes.FailedPrecondition, "the meeting service is off on this node; set meetings.enabled to true and restart the node")
	}
	m, err := s.create(ctx, "", q.Title, q.Access)
	if err != nil {
		return nil, forOperator(err)
	}
	return s.withLinks(m), nil
}

// List returns the newest meetings that match.
func (s *Service) List(_ context.Context, q *adminpb.ListMeetingsRequest) (*adminpb.ListMeetingsResponse, error) {
	out, find, limit := new(adminpb.ListMeetingsResponse), strings.ToLower(q.Find), int(min(cmp.Or(q.Limit, listLimit), listLimit))
	keepNewest := func() {
		slices.SortFunc(out.Meetings, func(a, b *adminpb.Meeting) int {
			return cmp.Or(cmp.Compare(b.CreatedMs, a.CreatedMs), cmp.Compare(a.Id, b.Id))
		})
		out.Meetings = out.Meetings[:min(len(out.Meetings), limit)]
	}
	for m := range s.directory.All() {
		if m.Owner != q.Find && !strings.Contains(strings.ToLower(m.Title), find) {
			continue
		}
		out.Total++
		if out.Meetings = append(out.Meetings, describe(m)); len(out.Meetings) >= 2*limit {
			keepNewest()
		}
	}
	keepNewest()
	return out, nil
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
	return describe(m), nil
}

func asOperator(ctx context.Context) context.Context { return api.OnBehalfOf(ctx, "operator", "") }

// ParseID returns the ID in a meeting's link or room name. Any other text is returned unchanged.
func ParseID(text string) string {
	if _, path, ok := strings.Cut(text, HomePath); ok {
		text, _, _ = strings.Cut(path, "/")
	}
	return strings.TrimPrefix(text, roomPrefix)
}

func (s *Service) named(q *adminpb.MeetingRequest) (*meetpb.Meeting, error) {
	if m := s.directory.Get(q.Id); m != nil {
		return m, nil
	}
	return nil, status.Errorf(codes.InvalidArgument, "there is no meeting %.100q; to find its ID, run:  maille meeting list", q.Id)
}

// forOperator avoids the code Unavailable, which the command line reports as an unreachable node.
func forOperator(err error) error {
	return status.Error(codes.FailedPrecondition, status.Convert(err).Message())
}

func describe(m *meetpb.Meeting) *adminpb.Meeting {
	return &adminpb.Meeting{
		Id: m.Id, Title: m.Title, Access: accessName(m.Access), Owner: m.Owner, Room: roomName(m.Id),
		CreatedMs: m.CreatedS * 1000, ExpiresMs: m.ExpiresS * 1000,
	}
}

func (s *Service) withLinks(m *meetpb.Meeting) *adminpb.Meeting {
	out := describe(m)
	out.GuestLink = s.publicURL() + guestPath(m)
	if m.Owner == "" {
		out.HostLink = s.publicURL() + hostPath(m)
	}
	if s.takesCalls(m) {
		out.DialInNumber, out.Pin = s.cfg.DialInNumber, directory.PIN(m)
	}
	return out
}
