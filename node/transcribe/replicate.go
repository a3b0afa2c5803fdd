package transcribe

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/util/rendezvous"
	transcribepb "maille/proto/transcribe"
)

const (
	replicateMethod cluster.Method[*transcribepb.Batch, *transcribepb.ReplicateResponse]    = "ReplicateTranscript"
	fetchMethod     cluster.Method[*transcribepb.FetchRequest, *transcribepb.FetchResponse] = "FetchTranscript"
)

const (
	// keeperCount is the number of nodes that receive all of a transcript. Two survive the loss of any one node.
	keeperCount = 2
	// callTimeout allows for one page of a journal on an intercontinental link.
	callTimeout = 3 * time.Second
	// recheckInterval is how often an idle keeper is asked whether it still has its copy, and how long a node is passed
	// over after a failed call.
	recheckInterval = 10 * time.Second
)

// peer is what another node has confirmed.
type peer struct {
	instance string
	entries  int
	calledAt time.Time
	failed   bool
}

// candidates returns the live nodes that may hold a transcript's text. All nodes rank them alike, by rendezvous hashing, with
// draining nodes last.
func (s *Service) candidates(h *transcribepb.Header) []view.Node {
	var nodes []view.Node
	for _, n := range s.deps.Cluster.Members().Nodes {
		if within(h.Regions, n.Region) && s.deps.Cluster.Health(n.Name).Alive() &&
			s.deps.Cluster.Admit(n.Name, h.Regions) {
			nodes = append(nodes, n)
		}
	}
	rendezvous.Sort(h.Id, nodes)
	slices.SortStableFunc(nodes, func(a, b view.Node) int { return cmp.Compare(a.State, b.State) })
	return nodes
}

// handsOver reports whether this node is draining and another is not, which should then get the files.
func (s *Service) handsOver(h *transcribepb.Header) bool {
	self, _ := s.deps.Cluster.Members().Node(s.self)
	return self.State != view.Serving && slices.ContainsFunc(s.candidates(h), func(n view.Node) bool { return n.State == view.Serving })
}

// replicate sends the journal to the transcript's keepers, and returns how many other nodes have all of it. A node that
// fails, or does not have this feature, is replaced by the next candidate.
func (r *replica) replicate() (copies int) {
	s, entries, keepers := r.service, r.journal.Len(), 0
	for _, n := range s.candidates(r.journal.Header()) {
		if n.Name == s.self {
			keepers++
		} else if r.sendTo(n.Name) {
			keepers++
			copies++
		}
		if keepers == keeperCount {
			break
		}
	}
	r.replicated.Store(int64(entries))
	return copies
}

func (r *replica) unreplicated() bool { return r.replicated.Load() < int64(r.journal.Len()) }

func (r *replica) sendTo(node string) bool {
	p := r.peers[node]
	if p == nil {
		p = new(peer)
		r.peers[node] = p
	}
	for time.Since(p.calledAt) >= recheckInterval || !p.failed && p.entries < r.journal.Len() {
		page := r.journal.Page(p.entries)
		ctx, cancel := context.WithTimeout(r.service.ctx, callTimeout)
		answer, err := replicateMethod.Call(ctx, r.service.deps.Cluster, node, cluster.Scope{}, page)
		cancel()
		p.calledAt, p.failed = time.Now(), err != nil
		switch {
		case err != nil:
		case p.entries > 0 && answer.Instance != p.instance:
			p.entries = 0
		default:
			p.instance, p.entries = answer.Instance, p.entries+len(page.Utterances)
		}
	}
	return !p.failed
}

func (s *Service) serveReplicate(_ context.Context, _ cluster.Scope, b *transcribepb.Batch) (*transcribepb.ReplicateResponse, error) {
	if !validID.MatchString(b.Header.GetId()) || !within(b.Header.Regions, s.region) {
		return nil, status.Error(codes.InvalidArgument, "the transcript's ID is invalid, or its regions exclude this node")
	}
	r := s.acquireReplica(b.Header)
	if r == nil {
		return nil, cluster.ErrAbsent
	}
	defer r.release()
	r.add(b)
	return &transcribepb.ReplicateResponse{Instance: r.instance}, nil
}

var errStillWriting = errors.New("another node is still transcribing")

// gather adds the journals of all other nodes to this one.
func (r *replica) gather() error {
	s := r.service
	nodes := slices.DeleteFunc(s.candidates(r.journal.Header()), func(n view.Node) bool { return n.Name == s.self })
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		s.unit.Go(&wg, func() { errs[i] = r.fetchFrom(n.Name) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (r *replica) fetchFrom(node string) error {
	for request := (&transcribepb.FetchRequest{Id: r.id, Region: r.service.region}); ; {
		ctx, cancel := context.WithTimeout(r.service.ctx, callTimeout)
		answer, err := fetchMethod.Call(ctx, r.service.deps.Cluster, node, cluster.Scope{}, request)
		cancel()
		switch {
		case errors.Is(err, cluster.ErrAbsent):
			return nil
		case err != nil:
			return err
		case answer.Batch == nil:
			return errStillWriting
		}
		r.journal.Add(answer.Batch)
		if len(answer.Batch.Utterances) == 0 {
			return nil
		}
		request.Offset += uint32(len(answer.Batch.Utterances))
	}
}

func (s *Service) serveFetch(
	ctx context.Context, _ cluster.Scope, q *transcribepb.FetchRequest,
) (*transcribepb.FetchResponse, error) {
	r := s.findReplica(q.Id)
	switch {
	case r == nil:
		return nil, cluster.ErrAbsent
	case !within(r.journal.Header().Regions, q.Region): // the caller was down when the room's regions were narrowed
		return &transcribepb.FetchResponse{Batch: &transcribepb.Batch{Header: r.journal.Header()}}, nil
	case !s.deps.Cluster.AdmitAnswer(ctx, r.journal.Header().Regions):
		return nil, cluster.ErrOutsideRegions
	case r.writers.Load() > 0:
		return new(transcribepb.FetchResponse), nil
	}
	return &transcribepb.FetchResponse{Batch: r.journal.Page(int(q.Offset))}, nil
}
