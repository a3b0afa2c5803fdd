package sessions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/quality/sessions/part"
	"maille/node/quality/sessions/verdict"
	pb "maille/proto/sessions"
)

const (
	defaultPageSize = 100
	// maxPageSize keeps the parts of a page within answerSize, unless most have the maximum size.
	maxPageSize = 500
	// fillTimeout is how long List continues to fill a page that is short because sessions have several parts.
	fillTimeout = 2 * time.Second
)

func pageSize(limit uint32) int { return int(min(cmp.Or(limit, defaultPageSize), maxPageSize)) }

// List searches the history of all nodes. Like the other queries, it returns gRPC status errors.
func (s *Service) List(ctx context.Context, req *pb.ListRequest) (*pb.ListResponse, error) {
	q := proto.CloneOf(req)
	if _, err := proto.Marshal(q); err != nil {
		return nil, status.Error(codes.InvalidArgument, "the search must be valid UTF-8")
	}
	if _, err := hex.DecodeString(q.PageToken); err != nil {
		return nil, status.Error(codes.InvalidArgument, "the page token is not valid; use the next_page_token of the previous page")
	}
	if q.Prefix = part.Prefix(req.Prefix); req.Prefix != q.Prefix && (q.Prefix == "" || strings.Contains(req.Prefix, "/")) {
		return nil, status.Errorf(codes.InvalidArgument, "%q must be an IP address, a /24 such as 192.0.2.0/24, or a /48", req.Prefix)
	}
	f, size, out := s.newFanOut(req.SinceMs), pageSize(req.Limit), new(pb.ListResponse)
	for start := time.Now(); ; q.PageToken = out.NextPageToken {
		q.Limit = uint32(size - len(out.Sessions))
		sessions, next := f.page(ctx, q)
		out.Sessions, out.NextPageToken = append(out.Sessions, sessions...), next
		if next == "" || len(out.Sessions) >= size || time.Since(start) > fillTimeout {
			break
		}
	}
	slices.SortFunc(out.Sessions, func(a, b *pb.Session) int { return cmp.Compare(part.Key(b), part.Key(a)) })
	out.Coverage = f.coverage()
	return out, nil
}

// page finds the next q.Limit matching parts, and then fetches all parts of their sessions. A session belongs to the page
// that has its first matching part, so it is listed once.
func (f *fanOut) page(ctx context.Context, q *pb.ListRequest) (sessions []*pb.Session, next string) {
	timeout := scanTimeout
	if q.Identity != "" || q.Room != "" {
		timeout = nodeTimeout
	}
	keys := f.ask(ctx, timeout, &pb.NodeQuery{Search: q}).Keys
	if len(keys) == 0 {
		return nil, ""
	}
	slices.SortFunc(keys, func(a, b []byte) int { return bytes.Compare(b, a) })
	if len(keys) > int(q.Limit) {
		keys, next = keys[:q.Limit], hex.EncodeToString(keys[q.Limit-1])
	}
	lookup, onPage := new(pb.NodeQuery), make(map[string]bool)
	for _, key := range keys {
		lookup.Sids, onPage[string(key)] = append(lookup.Sids, part.SidOf(string(key))), true
	}
	for _, parts := range part.Group(f.ask(ctx, nodeTimeout, lookup).Parts) {
		if i := slices.IndexFunc(parts, func(p *pb.Session) bool { return part.Matches(p, q) }); i >= 0 && onPage[part.Key(parts[i])] {
			sessions = append(sessions, assemble(parts))
		}
	}
	return sessions, next
}

func assemble(parts []*pb.Session) *pb.Session {
	session := part.Merge(parts)
	session.Verdict = verdict.Of(session)
	verdict.Explain(session)
	return session
}

// Show returns one session with its samples.
func (s *Service) Show(ctx context.Context, req *pb.ShowRequest) (*pb.ShowResponse, error) {
	if req.Sid == "" || !utf8.ValidString(req.Sid) {
		return nil, status.Error(codes.InvalidArgument, "specify the sid of a session")
	}
	f, q, out := s.newFanOut(0), &pb.NodeQuery{Sids: []string{req.Sid}}, new(pb.ShowResponse)
	if sessions := part.Group(f.ask(ctx, nodeTimeout, q).Parts); len(sessions) > 0 {
		out.Session = assemble(sessions[0]) // any later one has claimed this session's sid
		q.Samples, q.Search = true, &pb.ListRequest{Identity: out.Session.Identity, Room: out.Session.Room}
		out.Samples = f.ask(ctx, nodeTimeout, q).Samples
		slices.SortFunc(out.Samples, func(a, b *pb.Sample) int { return cmp.Compare(a.TimeMs, b.TimeMs) })
	}
	out.Coverage = f.coverage()
	return out, nil
}

// Networks ranks the client networks of all nodes.
func (s *Service) Networks(ctx context.Context, req *pb.NetworksRequest) (*pb.NetworksResponse, error) {
	f, sums := s.newFanOut(req.SinceMs), make(part.Networks)
	for _, n := range f.ask(ctx, scanTimeout, &pb.NodeQuery{Networks: req}).Networks {
		sums.Add(n)
	}
	return &pb.NetworksResponse{Networks: sums.Worst(pageSize(req.Limit)), Coverage: f.coverage()}, nil
}
