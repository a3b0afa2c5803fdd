package controls

import (
	"strings"
	"sync"
	"time"
)

const (
	// EnforceInterval is the longest delay between a change and the check that it causes.
	EnforceInterval = 500 * time.Millisecond
	// recheckInterval is the time between checks of a meeting without changes.
	recheckInterval = 10 * time.Second
	// watchTimeout is how long a meeting stays on the list without a participant on this node. It covers a slow join.
	watchTimeout = time.Minute
)

// watchList schedules the checks of the meetings that have participants on this node. The zero value is ready to use.
type watchList struct {
	mu       sync.Mutex // guards meetings and their fields
	meetings map[string]*watch
}

type watch struct {
	due, occupied time.Time
	running       bool
	users         map[string]bool // the IDs of the local participants who are signed in, as of the last check
}

// add schedules a check, because a participant is joining.
func (l *watchList) add(id string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.meetings == nil {
		l.meetings = make(map[string]*watch)
	}
	if l.meetings[id] == nil {
		l.meetings[id] = new(watch)
	}
	l.meetings[id].due, l.meetings[id].occupied = now, now
}

// changed schedules a check of a meeting, if it is on the list.
func (l *watchList) changed(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w := l.meetings[id]; w != nil {
		w.due = time.Time{}
	}
}

func (l *watchList) shardChanged(shard string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, w := range l.meetings {
		if strings.HasPrefix(id, shard) {
			w.due = time.Time{}
		}
	}
}

// signedOut schedules a check of the meetings that a user may be in.
func (l *watchList) signedOut(user string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.meetings {
		if w.running || w.users[user] {
			w.due = time.Time{}
		}
	}
}

// setUsers may only be called during a check.
func (l *watchList) setUsers(id string, users map[string]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.meetings[id].users = users
}

// start returns the meetings to check now. The caller must call done for each.
func (l *watchList) start(now time.Time) (ids []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, w := range l.meetings {
		if !w.running && !w.due.After(now) {
			w.running, w.due = true, now.Add(recheckInterval)
			ids = append(ids, id)
		}
	}
	return ids
}

func (l *watchList) done(id string, occupied bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.meetings[id]
	if w.running = false; occupied {
		w.occupied = now
	} else if now.Sub(w.occupied) > watchTimeout {
		delete(l.meetings, id)
	}
}
