package controls

import (
	"strings"
	"sync"
	"time"

	"maille/node/meet/directory"
)

const (
	// enforceInterval is the longest delay between a change and the check that it causes.
	enforceInterval = 500 * time.Millisecond
	// recheckInterval is the time between checks of a room without changes.
	recheckInterval = 10 * time.Second
	// moveRetryInterval is how long a participant has to leave for another room, before the move is repeated.
	moveRetryInterval = 2 * time.Second
	// busyDelay is more than a check of a healthy room takes.
	busyDelay = 50 * time.Millisecond
	// watchTimeout is how long a room stays on the list without a participant on this node. It covers a slow join.
	watchTimeout = time.Minute
)

// watchList schedules the checks of the rooms that have participants on this node. The zero value is ready to use.
type watchList struct {
	mu    sync.Mutex // guards rooms and their fields
	rooms map[string]*watch
}

type watch struct {
	due, occupied time.Time
	running       bool
	signIns       map[string]bool // signin.Service.Subjects of the local participants, as of the last check
}

// add schedules a check, because a participant is joining.
func (l *watchList) add(room string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms == nil {
		l.rooms = make(map[string]*watch)
	}
	if l.rooms[room] == nil {
		l.rooms[room] = new(watch)
	}
	l.rooms[room].due, l.rooms[room].occupied = now, now
}

// changed schedules a check of the rooms of the meetings whose IDs start with prefix, which is an ID or a shard.
func (l *watchList) changed(prefix string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	prefix = directory.RoomName(prefix)
	for room, w := range l.rooms {
		if strings.HasPrefix(room, prefix) {
			w.due = time.Time{}
		}
	}
}

// hurry is like changed for one meeting. It plans the check of a room whose previous one is still running.
func (l *watchList) hurry(id string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for room, w := range l.rooms {
		if strings.HasPrefix(room, directory.RoomName(id)) {
			w.due = time.Time{}
			if w.running {
				w.due = now.Add(busyDelay)
			}
		}
	}
}

// checkBy brings the next check of a room forward, if the room is on the list.
func (l *watchList) checkBy(room string, due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w := l.rooms[room]; w != nil && due.Before(w.due) {
		w.due = due
	}
}

// signedOut schedules a check of the rooms that a user, or their session at the provider, may be in.
func (l *watchList) signedOut(subject string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.rooms {
		if w.running || w.signIns[subject] {
			w.due = time.Time{}
		}
	}
}

// setSignIns may only be called during a check.
func (l *watchList) setSignIns(room string, subjects map[string]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rooms[room].signIns = subjects
}

// wait returns the time until the next check that is planned, or enforceInterval if that is shorter.
func (l *watchList) wait(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := enforceInterval
	for _, w := range l.rooms {
		if w.due.After(now) {
			wait = min(wait, w.due.Sub(now))
		}
	}
	return wait
}

// start returns the rooms to check now. The caller must call done for each.
func (l *watchList) start(now time.Time) (rooms []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for room, w := range l.rooms {
		if !w.running && !w.due.After(now) {
			w.running, w.due = true, now.Add(recheckInterval)
			rooms = append(rooms, room)
		}
	}
	return rooms
}

func (l *watchList) done(room string, occupied bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.rooms[room]
	if w.running = false; occupied {
		w.occupied = now
	} else if now.Sub(w.occupied) > watchTimeout {
		delete(l.rooms, room)
	}
}
