package monthly

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"time"

	"maille/node/config"
	adminpb "maille/proto/admin"
)

// monthLayout names a month. The names sort by time.
const monthLayout = "2006-01"

func monthOf(t time.Time) string { return t.UTC().Format(monthLayout) }

// monthStart returns the start of the month that is offset months after that of t.
func monthStart(t time.Time, offset int) time.Time {
	year, month, _ := t.UTC().Date()
	return time.Date(year, month+time.Month(offset), 1, 0, 0, 0, 0, time.UTC)
}

// ledger holds counts by the name of their month.
type ledger map[string]*month

type month struct {
	// meetings is not the sum over the labels, because a meeting can have several.
	meetings int64
	labels   map[string]*adminpb.UsageLabel
	changed  bool
}

// edit returns a month, and marks it as changed.
func (l ledger) edit(name string) *month {
	if l[name] == nil {
		l[name] = &month{labels: make(map[string]*adminpb.UsageLabel)}
		l[name].label(config.OtherLabel) // an entry without labels is one of v1.4.0
	}
	l[name].changed = true
	return l[name]
}

// label returns the counts of a label. Those of sessions without one belong to config.OtherLabel.
func (m *month) label(name string) *adminpb.UsageLabel {
	if name = cmp.Or(name, config.OtherLabel); m.labels[name] == nil {
		m.labels[name] = &adminpb.UsageLabel{Label: name}
	}
	return m.labels[name]
}

// addTime divides a participant's time between the months that it covers.
func (l ledger) addTime(label string, from, to time.Time) {
	for from.Before(to) {
		end := monthStart(from, 1)
		l.edit(monthOf(from)).label(label).ParticipantSeconds += min(end.Unix(), to.Unix()) - from.Unix()
		from = end
	}
}

// addEntry adds a stored entry.
func (l ledger) addEntry(e *adminpb.UsageMonth) {
	m := l.edit(e.Month)
	m.meetings += e.Meetings
	if len(e.Labels) == 0 { // v1.4.0
		add(m.label(config.OtherLabel), totalOf(e))
	}
	for _, counts := range e.Labels {
		add(m.label(counts.Label), counts)
	}
}

// message returns a month with its totals. It shares the labels' counts with m.
func (m *month) message(name string) *adminpb.UsageMonth {
	var labels []*adminpb.UsageLabel
	sum := new(adminpb.UsageLabel)
	for _, label := range slices.Sorted(maps.Keys(m.labels)) {
		labels = append(labels, m.labels[label])
		add(sum, m.labels[label])
	}
	return &adminpb.UsageMonth{
		Month: name, Meetings: m.meetings, Participants: sum.Participants, ParticipantSeconds: sum.ParticipantSeconds,
		RatedCalls: sum.RatedCalls, PoorCalls: sum.PoorCalls, FailedJoins: sum.FailedJoins, Labels: labels,
	}
}

func totalOf(m *adminpb.UsageMonth) *adminpb.UsageLabel {
	return &adminpb.UsageLabel{
		Meetings: m.Meetings, Participants: m.Participants, ParticipantSeconds: m.ParticipantSeconds,
		RatedCalls: m.RatedCalls, PoorCalls: m.PoorCalls, FailedJoins: m.FailedJoins,
	}
}

func add(sum, counts *adminpb.UsageLabel) {
	sum.Meetings += counts.Meetings
	sum.Participants += counts.Participants
	sum.ParticipantSeconds += counts.ParticipantSeconds
	sum.RatedCalls += counts.RatedCalls
	sum.PoorCalls += counts.PoorCalls
	sum.FailedJoins += counts.FailedJoins
	sum.IdentityBits |= counts.IdentityBits
}

// identityBit returns an identity's bit of UsageLabel.IdentityBits. One in 32 of all identities shares it, and it differs
// between months.
func identityBit(month, identity string) uint32 {
	return 1 << (sha256.Sum256([]byte(month + identity))[0] % 32)
}
