package blob

import (
	"context"
	"slices"
	"time"
)

// retryDelay is how long a node that has failed or refused a copy is passed over.
const retryDelay = 5 * time.Second

// set is what a node knows about the copies of one owner's objects. Its methods do no I/O.
type set struct {
	owner  string
	policy Policy // as last asked
	// partner has, or is getting, all of this node's objects. It is empty if there is none.
	partner string
	// unverified is since when it is unknown which objects the partner has. It is zero otherwise.
	unverified time.Time
	pending    map[string]change    // the objects that the partner lacks, by name
	changes    uint64               // the number of the latest change
	refused    map[string]time.Time // when a node last failed, by name
	cause      error                // of the latest failure
	copied     bool                 // see Progress

	// A set has at most one goroutine. again asks it for another pass, and interrupt cancels its calls.
	busy, again bool
	interrupt   context.CancelFunc
	progress    chan struct{} // closed and replaced whenever Await's answer may have changed
	checked     time.Time     // when its last pass began
	comparedAt  time.Time     // when it last began to compare the directories
}

// change is a version of an object that has yet to be copied.
type change struct {
	number uint64
	since  time.Time
	latest bool // see blobpb.WriteRequest
}

func newSet(owner string, now time.Time) *set {
	return &set{
		owner: owner, policy: Policy{Action: Copy}, unverified: now, pending: make(map[string]change),
		refused: make(map[string]time.Time), interrupt: func() {}, progress: make(chan struct{}),
	}
}

// add notes a new version of an object. from is the node that has sent it, or empty.
func (s *set) add(name, from string, now time.Time) {
	if s.partner == "" {
		s.partner = from
	}
	if from != "" && from == s.partner {
		return
	}
	s.lack(name, now)
	c := s.pending[name]
	s.changes++
	c.number, c.latest = s.changes, from == ""
	s.pending[name] = c
}

// lack notes that the partner needs an object.
func (s *set) lack(name string, since time.Time) {
	if _, known := s.pending[name]; !known {
		s.pending[name] = change{since: since}
	}
}

// recheck has the partner's directory compared again.
func (s *set) recheck(since time.Time) {
	if s.unverified.IsZero() || since.Before(s.unverified) {
		s.unverified = since
	}
}

// doubt is like recheck, if the copies may well be gone. They then count as a backlog at once.
func (s *set) doubt(now time.Time) { s.recheck(now.Add(-lagLimit)) }

// compare takes the sorted objects of both nodes.
func (s *set) compare(own, theirs []Object) {
	for _, o := range own {
		if i, found := slices.BinarySearchFunc(theirs, o.Name, Object.compareName); !found || theirs[i].Size < o.Size {
			s.lack(o.Name, s.unverified)
		}
	}
	s.unverified = time.Time{}
}

// next returns the pending objects. New ones come first, so that a long repair does not hold them up.
func (s *set) next(limit int) []string {
	var fresh, old []string
	for name, c := range s.pending {
		if c.number > 0 {
			fresh = append(fresh, name)
		} else if len(old) < limit {
			old = append(old, name)
		}
	}
	slices.Sort(fresh)
	return append(fresh, old...)[:min(limit, len(fresh)+len(old))]
}

// sent notes that the partner has a version. A later one has been waiting since started at the earliest.
func (s *set) sent(name string, c change, started time.Time) {
	if now := s.pending[name]; now.number != c.number {
		now.since = started
		s.pending[name] = now
	} else {
		delete(s.pending, name)
	}
	delete(s.refused, s.partner)
}

// behindSince returns since when some object may have been only on this node, or the zero time.
func (s *set) behindSince() time.Time {
	since := s.unverified
	for _, c := range s.pending {
		if since.IsZero() || c.since.Before(since) {
			since = c.since
		}
	}
	return since
}

// willing returns the first of the nodes that has not failed recently, or "".
func (s *set) willing(nodes []string, now time.Time) string {
	for _, node := range nodes {
		if at, failed := s.refused[node]; !failed || now.Sub(at) >= retryDelay {
			return node
		}
	}
	return ""
}

// changePartner takes "" if no node is available.
func (s *set) changePartner(node string, now time.Time) {
	if s.partner != "" {
		s.doubt(now)
	}
	s.partner = node
}

func (s *set) notify() {
	close(s.progress)
	s.progress = make(chan struct{})
}
