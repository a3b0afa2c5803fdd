package files

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"maille/node/blob"
	filespb "maille/proto/files"
	"maille/relay/backoff"
)

// This file decides which copies to make, and when. It does no I/O.

// copyLimit is the number of concurrent copies. It lets new files pass a few large ones.
const copyLimit = 4

// retryBackoff applies to a file that no node has taken. It starts again when the nodes change.
var retryBackoff = backoff.Exponential{Initial: 5 * time.Second, Max: 10 * time.Minute}

// need is what one of this node's copies needs.
type need int

const (
	needsNothing need = iota
	// needsPatience means that its other copies are on nodes that have only just gone down.
	needsPatience
	needsCopy
	// needsContent means that this node's disk has lost it.
	needsContent
)

// holders is the state of the nodes that has a bearing on copies.
type holders struct {
	// serving and alive are sorted. A draining node is alive, and its copies count, because most drains are restarts.
	serving, alive []string
	// lost reports whether a node has been down for lossTimeout.
	lost func(node string) bool
	// recentNs is the version from which a file is new. It then waits for no node, because others keep its source.
	recentNs int64
	// draining is true if this node is. It then relies only on serving nodes.
	draining bool
}

// needOf takes an entry of this node, and all entries of the same file that have content.
func needOf(f *filespb.File, all []*filespb.File, h holders) need {
	n := needsCopy
	for _, other := range all {
		switch order := compareVersions(other, f); {
		case order < 0:
		case other.Node == f.Node:
			if order > 0 || other.Protected && !f.Protected { // that entry gets the copy
				return needsNothing
			}
		case other.Node == "", slices.Contains(h.serving, other.Node):
			return needsNothing
		case h.draining:
		case slices.Contains(h.alive, other.Node):
			return needsNothing
		case f.WrittenNs < h.recentNs && !h.lost(other.Node):
			n = needsPatience
		}
	}
	return n
}

// task is one of this node's entries with a need. Only file and need may be read without tasks.mu.
type task struct {
	file *filespb.File
	need need

	running, obsolete bool
	retryAt           time.Time
	failures          int
	err               error // of the last attempt
}

// roomTasks holds tasks by index key.
type roomTasks map[string]*task

// tasks is a queue of copies, whose cost for each does not grow with its length. It is safe for concurrent use.
type tasks struct {
	mu      sync.Mutex           // guards the fields below
	rooms   map[string]roomTasks // by roomKey
	ready   []*task              // the last one is next
	delayed []*task
	running int
}

// replace sets the tasks of a room. One that is running stays, as does one that is unchanged, unless retry is set.
func (q *tasks) replace(room string, next roomTasks, retry bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var added []*task
	for key, old := range q.rooms[room] {
		t := next[key]
		if same := t != nil && t.need == old.need && t.file.WrittenNs == old.file.WrittenNs; old.running || same && !retry {
			next[key] = old
		} else {
			old.obsolete = true
		}
	}
	for key, t := range next {
		if t != q.rooms[room][key] && t.need != needsPatience {
			added = append(added, t)
		}
	}
	slices.SortFunc(added, func(a, b *task) int { return cmp.Compare(a.file.WrittenNs, b.file.WrittenNs) })
	if q.ready, q.rooms[room] = append(q.ready, added...), next; len(next) == 0 {
		delete(q.rooms, room)
	}
}

// each calls fn with mu held.
func (q *tasks) each(fn func(room string, t *task)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for room, byKey := range q.rooms {
		for _, t := range byKey {
			fn(room, t)
		}
	}
}

func (q *tasks) needs(room, key string, n need) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	t := q.rooms[room][key]
	return t != nil && t.need == n
}

// requeue queues the tasks whose retry is due, behind the others.
func (q *tasks) requeue(now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var due []*task
	q.delayed = slices.DeleteFunc(q.delayed, func(t *task) bool {
		if !now.Before(t.retryAt) {
			due = append(due, t)
		}
		return t.obsolete || !now.Before(t.retryAt)
	})
	q.ready = slices.DeleteFunc(append(due, q.ready...), func(t *task) bool { return t.obsolete })
}

// start returns the tasks to run now.
func (q *tasks) start() (started []*task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.running < copyLimit && len(q.ready) > 0 {
		t := q.ready[len(q.ready)-1]
		if q.ready = q.ready[:len(q.ready)-1]; !t.obsolete {
			t.running, q.running, started = true, q.running+1, append(started, t)
		}
	}
	return started
}

// conclude also keeps a task that has succeeded, until a review finds its result in the index.
func (q *tasks) conclude(t *task, err error, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	t.running, t.err, t.retryAt = false, err, now.Add(retryBackoff.Delay(t.failures))
	t.failures++
	q.running, q.delayed = q.running-1, append(q.delayed, t)
}

func (q *tasks) backlog() (b blob.Backlog) {
	q.each(func(_ string, t *task) {
		switch {
		case t.err != nil && t.need == needsContent: // the list of files shows that it is missing or unavailable
		case t.err != nil:
			b.Stuck, b.Cause = b.Stuck+1, t.err
		case t.need == needsPatience:
			b.Copying++
		default:
			b.Copying, b.Bytes = b.Copying+1, b.Bytes+t.file.Size
		}
	})
	return b
}
