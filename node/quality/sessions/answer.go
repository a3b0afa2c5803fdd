package sessions

import (
	"context"
	"encoding/hex"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/quality/sessions/archive"
	"maille/node/quality/sessions/part"
	pb "maille/proto/sessions"
)

// queryMethod asks a node about its own history.
const queryMethod = cluster.Method[*pb.NodeQuery, *pb.NodeAnswer]("QueryHistory")

// These limits keep an answer below the 4 MiB of a call between nodes.
const (
	answerSize = 3 << 20 // of parts
	// samplesSize holds about two days of one session.
	samplesSize = 1 << 20
	// nodeNetworkLimit is far above a page, so that the sums of a bad network include the nodes where it did well.
	nodeNetworkLimit = 10_000
)

func (s *Service) answer(ctx context.Context, _ cluster.Scope, q *pb.NodeQuery) (*pb.NodeAnswer, error) {
	if s.off {
		return &pb.NodeAnswer{Disabled: true}, nil
	}
	r := &responder{service: s, query: q}
	r.admit = func(regions []string) bool { return s.deps.Cluster.AdmitAnswer(ctx, regions) }
	err := s.disk.do(ctx, func(a *archive.Archive) error {
		r.answer.Incomplete = s.disk.health.err() != nil
		switch {
		case q.Networks != nil:
			return r.networks(ctx, a)
		case q.Search != nil && len(q.Sids) == 0:
			return r.search(ctx, a)
		}
		return r.lookup(ctx, a)
	})
	if err != nil {
		return nil, err
	}
	return &r.answer, nil
}

// responder builds this node's answer to one query.
type responder struct {
	service *Service
	query   *pb.NodeQuery
	admit   func(regions []string) bool // see cluster.Cluster.AdmitAnswer
	answer  pb.NodeAnswer
}

// release reports whether a part may be sent to the asking node, on the current route, and notes in the answer if not.
func (r *responder) release(p *pb.Session) bool {
	c, to := &r.service.deps.Config, r.query.Region
	configured := c.AllowedRegions(p.Room)
	switch {
	case to != c.Region && !(allows(p.AllowedRegions, to) && allows(configured, to)):
		r.answer.WithheldRegion = c.Region
	case !r.admit(p.AllowedRegions) || !r.admit(configured):
		r.answer.Incomplete = true
	default:
		return true
	}
	return false
}

func (r *responder) search(ctx context.Context, a *archive.Archive) error {
	q := r.query.Search
	before, err := hex.DecodeString(q.PageToken)
	if err != nil {
		return err
	}
	q.Limit = uint32(pageSize(q.Limit)) + 1 // one more shows that another page follows
	keys, err := a.Search(ctx, q, string(before), r.release)
	for _, key := range keys {
		r.answer.Keys = append(r.answer.Keys, []byte(key))
	}
	return err
}

func (r *responder) lookup(ctx context.Context, a *archive.Archive) error {
	parts, err := a.Parts(ctx, r.query.Sids[:min(len(r.query.Sids), maxPageSize)])
	size, erased := 0, r.service.erased()
	for _, p := range parts {
		if !part.Matches(p, r.query.Search) || !erased.Apply(p, nil) || !r.release(p) {
			continue
		}
		if size += proto.Size(p); size > answerSize {
			r.answer.Incomplete = true
			break
		}
		r.service.markInterrupted(p)
		r.answer.Parts = append(r.answer.Parts, p)
	}
	if err == nil && r.query.Samples && len(r.answer.Parts) > 0 {
		r.answer.Samples, err = a.Samples(ctx, r.answer.Parts, samplesSize)
	}
	return err
}

func (r *responder) networks(ctx context.Context, a *archive.Archive) error {
	sums, q := make(part.Networks), r.query.Networks
	err := a.Scan(ctx, &pb.ListRequest{SinceMs: q.SinceMs, UntilMs: q.UntilMs}, func(p *pb.Session) {
		if r.release(p) {
			sums.AddPart(p)
		}
	})
	r.answer.Networks = sums.Worst(nodeNetworkLimit)
	return err
}
