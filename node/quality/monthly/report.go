package monthly

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/node/store"
	adminpb "maille/proto/admin"
)

// minGroupSize is the number of distinct identities that a label needs in a month to get a line of its own. Five is a
// common threshold in statistical disclosure control.
const minGroupSize = 5

func report(rows []store.Row[*adminpb.UsageMonth]) *adminpb.UsageResponse {
	out, all := new(adminpb.UsageResponse), sum(rows)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		all[name].hideSmallGroups()
		m := all[name].message(name)
		for _, counts := range m.Labels {
			counts.IdentityBits = 0
		}
		m.Labels = slices.DeleteFunc(m.Labels, func(l *adminpb.UsageLabel) bool { return proto.Equal(l, &adminpb.UsageLabel{Label: l.Label}) })
		out.Months = append(out.Months, m)
	}
	out.Csv, out.CsvFr = english.byMonth(out.Months), french.byMonth(out.Months)
	out.LabelCsv, out.LabelCsvFr = english.byLabel(out.Months), french.byLabel(out.Months)
	return out
}

func groupSize(l *adminpb.UsageLabel) int { return bits.OnesCount32(l.IdentityBits) }

// hideSmallGroups moves the labels with too few identities to config.OtherLabel. If that line is then too small itself,
// it would show them under another name, so the smallest remaining label joins them.
func (m *month) hideSmallGroups() {
	other, hidden := m.label(config.OtherLabel), false
	smallestFirst := slices.SortedFunc(maps.Values(m.labels), func(a, b *adminpb.UsageLabel) int {
		return cmp.Or(cmp.Compare(groupSize(a), groupSize(b)), cmp.Compare(a.Participants, b.Participants), cmp.Compare(a.Label, b.Label))
	})
	for _, l := range smallestFirst {
		shown := groupSize(l) >= minGroupSize && (!hidden || groupSize(other) >= minGroupSize)
		// The entries can come from a snapshot, and the CSV is not quoted.
		if l == other || shown && config.ValidUsageLabel(l.Label) {
			continue
		}
		add(other, l)
		other.Meetings, hidden = min(other.Meetings, m.meetings), true // the merged labels may have met each other
		delete(m.labels, l.Label)
	}
}
