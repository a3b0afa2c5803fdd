// Package monthly counts meetings, participants and poor calls by month. It keeps nothing about a user or a meeting.
package monthly

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"maille/node/meet/directory"
	"maille/node/quality/connevent"
	"maille/node/quality/sessions/part"
	"maille/node/quality/sessions/verdict"
	"maille/node/room/events"
	"maille/node/signal"
	"maille/node/store"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

// kind has an entry for each month and each run of a node, so no two writers share one.
var kind = store.Kind{
	Name: "usage counters", Prefix: "meet/usage/", MaxEntries: 200_000, MaxBytes: 16 << 20, Life: 1100 * 24 * time.Hour,
}

// FlushInterval is how far a report can be behind, and how much a crash loses.
const FlushInterval = time.Minute

// Counter is safe for concurrent use.
type Counter struct {
	table *store.Table[*adminpb.UsageMonth]
	run   string

	mu      sync.Mutex // guards the fields below
	months  map[string]*adminpb.UsageMonth
	changed map[string]bool
	calls   map[*signal.Join]*sessionspb.Totals
}

// Open declares the table.
func Open(s *store.Store) *Counter {
	return &Counter{
		table: store.NewTable[*adminpb.UsageMonth](s, kind, nil), run: rand.Text(),
		months: make(map[string]*adminpb.UsageMonth), changed: make(map[string]bool), calls: make(map[*signal.Join]*sessionspb.Totals),
	}
}

// month must be called with mu held.
func (c *Counter) month(at time.Time) *adminpb.UsageMonth {
	name := at.UTC().Format("2006-01")
	c.months[name], c.changed[name] = cmp.Or(c.months[name], &adminpb.UsageMonth{Month: name}), true
	return c.months[name]
}

// Event counts what has happened in a meeting's room. moved is true for a participant who leaves for another of its
// rooms.
func (c *Counter) Event(e *livekit.WebhookEvent, moved bool, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e.Event {
	case events.RoomStarted:
		if directory.GroupOf(e.Room.GetName()) == "" {
			c.month(now).Meetings++
		}
	case events.Left:
		m := c.month(now)
		if !moved {
			m.Participants++
		}
		m.ParticipantSeconds += max(0, now.Unix()-cmp.Or(e.Participant.JoinedAt, now.Unix()))
	}
}

// Connection rates a call when it ends on this node.
func (c *Counter) Connection(e connevent.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch totals := c.calls[e.Join]; {
	case e.Kind == connevent.Sampled:
		call := &sessionspb.Session{Totals: totals}
		part.Add(call, e.Sample)
		c.calls[e.Join] = call.Totals
	case e.Kind == connevent.Ended && totals != nil:
		delete(c.calls, e.Join)
		m := c.month(e.At)
		if m.RatedCalls++; verdict.Poor(totals) {
			m.PoorCalls++
		}
	}
}

// Flush stores the counts. It needs no quorum.
func (c *Counter) Flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.changed {
		if err := c.table.Put(name+"/"+c.run, c.months[name]); err != nil {
			return err
		}
		delete(c.changed, name)
	}
	return nil
}

// toFrench converts a line of numbers. A French spreadsheet reads a comma as the decimal point.
var toFrench = strings.NewReplacer(",", ";", ".", ",")

// Report sums the counts of all nodes.
func (c *Counter) Report() (*adminpb.UsageResponse, error) {
	if err := c.Flush(); err != nil {
		return nil, err
	}
	out := &adminpb.UsageResponse{Csv: []string{"month,meetings,participants,participant_minutes,poor_calls_percent"}}
	var sum *adminpb.UsageMonth
	for _, row := range c.table.List("") {
		m := row.Value
		if sum == nil || sum.Month != m.Month {
			sum = &adminpb.UsageMonth{Month: m.Month}
			out.Months = append(out.Months, sum)
		}
		sum.Meetings += m.Meetings
		sum.Participants += m.Participants
		sum.ParticipantSeconds += m.ParticipantSeconds
		sum.RatedCalls += m.RatedCalls
		sum.PoorCalls += m.PoorCalls
	}
	for _, m := range out.Months {
		share := "" // unknown, which is not 0
		if m.RatedCalls > 0 {
			share = fmt.Sprintf("%.1f", 100*float64(m.PoorCalls)/float64(m.RatedCalls))
		}
		out.Csv = append(out.Csv, fmt.Sprintf("%s,%d,%d,%.0f,%s", m.Month, m.Meetings, m.Participants, float64(m.ParticipantSeconds)/60, share))
	}
	for _, line := range out.Csv {
		out.CsvFr = append(out.CsvFr, toFrench.Replace(line))
	}
	out.CsvFr[0] = "\ufeffmois;réunions;participants;minutes de participation;appels de mauvaise qualité (%)"
	return out, nil
}
