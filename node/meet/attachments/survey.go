package attachments

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/cluster"
	"maille/node/meet/directory"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

const (
	// surveyInterval is how often requests for unknown files can make a node ask the others about one meeting.
	surveyInterval = 100 * time.Millisecond
	// surveyTimeout is how long a node may take to list its copies.
	surveyTimeout = 2 * time.Second
	// lossTimeout is how long a node must be down until its copies count as lost. A restart deletes them anyway.
	lossTimeout = 5 * time.Minute
)

// holder is a node with its copy.
type holder struct {
	node string
	*meetpb.Attachment
}

// survey is what the nodes in a meeting's regions have said about their copies. It is immutable.
type survey struct {
	number  uint64
	started time.Time
	// nodes have answered, in that order, so the nearest come first.
	nodes  []string
	copies map[string][]holder // by ID
	// partial is true if a node that may have copies has not answered.
	partial bool
}

func (v *survey) add(node string, list []*meetpb.Attachment) {
	v.nodes = append(v.nodes, node)
	for _, a := range list {
		v.copies[a.Id] = append(v.copies[a.Id], holder{node, a})
	}
}

// attachment returns a record, or nil. A deletion on any node applies to all.
func (v *survey) attachment(id string) (a *meetpb.Attachment) {
	for _, h := range v.copies[id] {
		if a == nil || h.Deleted {
			a = h.Attachment
		}
	}
	return a
}

func (v *survey) attachments() (list []*meetpb.Attachment) {
	for id := range v.copies {
		list = append(list, v.attachment(id))
	}
	return list
}

// holders starts with the longest copies.
func (v *survey) holders(id string) []holder {
	longer := func(a, b holder) int { return cmp.Compare(b.Stored, a.Stored) }
	return slices.SortedStableFunc(slices.Values(v.copies[id]), longer)
}

// mayHave reports whether a copy with the needed bytes may exist, so that a retry can succeed.
func (v *survey) mayHave(id string, needed int64) bool {
	suffices := func(h holder) bool { return h.Stored >= min(needed, h.Size) }
	return v.partial || slices.ContainsFunc(v.copies[id], suffices)
}

// surveys caches the last survey of each meeting. The zero value is ready to use.
type surveys struct {
	mu        sync.Mutex // guards byMeeting
	byMeeting map[string]*surveySlot
}

type surveySlot struct {
	asking  chan struct{} // capacity 1; held during a survey
	started atomic.Uint64 // the number of the latest survey
	last    atomic.Pointer[survey]
}

func (ss *surveys) slot(meeting string) *surveySlot {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.byMeeting == nil {
		ss.byMeeting = make(map[string]*surveySlot)
	}
	if ss.byMeeting[meeting] == nil {
		ss.byMeeting[meeting] = &surveySlot{asking: make(chan struct{}, 1)}
	}
	return ss.byMeeting[meeting]
}

func (ss *surveys) forget() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	clear(ss.byMeeting)
}

// acquire takes a lock whose wait ends with ctx. Receiving from the channel releases it.
func acquire(ctx context.Context, lock chan<- struct{}) error {
	select {
	case lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// cachedSurvey returns the last survey if it has found the attachment, and otherwise a new one.
func (s *Service) cachedSurvey(ctx context.Context, meeting, id string) (*survey, error) {
	if last := s.surveys.slot(meeting).last.Load(); last != nil && last.attachment(id) != nil {
		return last, nil
	}
	return s.newSurvey(ctx, meeting)
}

// newSurvey returns a survey that has started after the call. Concurrent callers share one.
func (s *Service) newSurvey(ctx context.Context, meeting string) (*survey, error) {
	slot := s.surveys.slot(meeting)
	seen := slot.started.Load()
	if err := acquire(ctx, slot.asking); err != nil {
		return nil, err
	}
	defer func() { <-slot.asking }()
	last := slot.last.Load()
	if last != nil && last.number > seen {
		return last, nil
	}
	if last != nil && !pause.For(ctx, surveyInterval-time.Since(last.started)) {
		return nil, ctx.Err()
	}
	v := &survey{number: slot.started.Add(1), started: time.Now(), copies: make(map[string][]holder)}
	s.ask(context.WithoutCancel(ctx), meeting, v) // other callers wait for it too
	slot.last.Store(v)
	return v, nil
}

func (s *Service) ask(ctx context.Context, meeting string, v *survey) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	o, nodes := &s.opts, s.eligibleNodes(meeting)
	var mu sync.Mutex // guards v
	o.Faults.Unit(fault.APICall, nil).Each(len(nodes), len(nodes), func(i int) {
		list, err := call(ctx, s.peers, listMethod, nodes[i], &chunk{Meeting: meeting})
		lost := o.Raft.Quorum() && o.Cluster.Health(nodes[i]).DownFor(lossTimeout, time.Now())
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			v.add(nodes[i], list.Attachments)
		} else if !lost && !errors.Is(err, cluster.ErrAbsent) {
			v.partial = true
		}
	})
}

// eligibleNodes returns the nodes in a meeting's regions. Raft still lists a partitioned node that gossip has dropped.
func (s *Service) eligibleNodes(meeting string) (nodes []string) {
	o := &s.opts
	regions := map[string]string{o.Cluster.Self(): o.Config.Region}
	for n := range o.Raft.State().Nodes() {
		regions[n.Name] = n.Region
	}
	for _, n := range o.Cluster.Members().Nodes {
		regions[n.Name] = n.Region
	}
	for node, region := range regions {
		if s.api.Allows(directory.RoomName(meeting), region) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
