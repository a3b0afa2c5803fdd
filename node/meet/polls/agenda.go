package polls

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// cacheLife is how old a turnout can be. Without the cache, each request of an audience would count its answers.
const cacheLife = time.Second

// agenda is a meeting's polls, as inOrder returns them. It must not be modified.
type agenda struct {
	rows []pollRow
	// turnout is that of the poll that is running.
	turnout int
}

// agendaCache is ready to use in its zero value.
type agendaCache struct {
	mu       sync.Mutex // guards the fields below
	since    time.Time
	meetings map[string]*cached
}

type cached struct {
	once sync.Once // its function never waits
	agenda
}

func (a *agendaCache) entry(meeting string, now time.Time) *cached {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Sub(a.since) >= cacheLife {
		a.since, a.meetings = now, make(map[string]*cached)
	}
	if a.meetings[meeting] == nil {
		a.meetings[meeting] = new(cached)
	}
	return a.meetings[meeting]
}

func (a *agendaCache) forget(meeting string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.meetings, meeting)
}

func (s *Service) agendaOf(meeting string) agenda {
	c := s.agendas.entry(meeting, time.Now())
	c.once.Do(func() { c.agenda = s.readAgenda(meeting) })
	return c.agenda
}

func (s *Service) readAgenda(meeting string) agenda {
	a := agenda{rows: s.inOrder(meeting)}
	if last := lastOpened(a.rows); last.Value != nil && isRunning(last.Value) {
		table, prefix := s.ballotsOf(last)
		a.turnout = table.CountUnder(prefix)
	}
	return a
}

// inOrder returns a meeting's drafts, and then its other polls as they were opened.
func (s *Service) inOrder(meeting string) []pollRow {
	return slices.SortedFunc(slices.Values(s.polls.List(meeting+"/")), func(a, b pollRow) int {
		return cmp.Or(
			cmp.Compare(a.Value.OpenedMs, b.Value.OpenedMs), cmp.Compare(a.Value.CreatedMs, b.Value.CreatedMs))
	})
}

// lastOpened takes a result of inOrder. The Value of its own result is nil if there are only drafts.
func lastOpened(rows []pollRow) pollRow {
	if len(rows) == 0 || rows[len(rows)-1].Value.OpenedMs == 0 {
		return pollRow{}
	}
	return rows[len(rows)-1]
}
