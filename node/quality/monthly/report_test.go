package monthly

import (
	"strings"
	"testing"

	"maille/node/store"
	adminpb "maille/proto/admin"
)

func wantLines(t *testing.T, csv []string, want ...string) {
	t.Helper()
	if got, want := strings.Join(csv[1:], "\n"), strings.Join(want, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestSmallGroupsAreHidden(t *testing.T) {
	group := func(label string, bits uint32) *adminpb.UsageLabel {
		return &adminpb.UsageLabel{Label: label, IdentityBits: bits, Participants: 100}
	}
	const one, four, five, nine = 1 << 31, 0xf, 0x1f, 0x1ff
	for name, tt := range map[string]struct {
		groups []*adminpb.UsageLabel // each on another node
		want   string
	}{
		"one person who joins often":        {[]*adminpb.UsageLabel{group("a", one), group("b", five), group("other", five)}, "b other"},
		"the same four on two nodes":        {[]*adminpb.UsageLabel{group("a", four), group("a", four), group("other", five)}, "other"},
		"five on two nodes":                 {[]*adminpb.UsageLabel{group("a", four), group("a", one), group("other", one)}, "a other"},
		"two small groups hide each other":  {[]*adminpb.UsageLabel{group("a", four), group("b", one), group("c", five)}, "c other"},
		"the smallest label hides a person": {[]*adminpb.UsageLabel{group("a", nine), group("b", one), group("c", five)}, "a other"},
		"a formula":                         {[]*adminpb.UsageLabel{group("=1+1", five), group("a,b", five)}, "other"},
	} {
		var rows []store.Row[*adminpb.UsageMonth]
		for _, g := range tt.groups {
			rows = append(rows, store.Row[*adminpb.UsageMonth]{Value: &adminpb.UsageMonth{Month: "2027-01", Labels: []*adminpb.UsageLabel{g}}})
		}
		m := report(rows).Months[0]
		var got []string
		for _, l := range m.Labels {
			if got = append(got, l.Label); l.IdentityBits != 0 {
				t.Errorf("%s: the report has identity bits", name)
			}
		}
		if strings.Join(got, " ") != tt.want || m.Participants != int64(100*len(tt.groups)) {
			t.Errorf("%s: %v, want the labels %s", name, m, tt.want)
		}
	}
}

func TestCSV(t *testing.T) {
	r := report([]store.Row[*adminpb.UsageMonth]{{Value: &adminpb.UsageMonth{Month: "2027-01", Meetings: 3, Labels: []*adminpb.UsageLabel{
		{Label: "justice.gouv.fr", Meetings: 3, Participants: 9, ParticipantSeconds: 600, FailedJoins: 2, RatedCalls: 8, PoorCalls: 1, IdentityBits: 0xff},
		{Label: "other", Meetings: 1, Participants: 1, ParticipantSeconds: 60},
	}}}})
	wantLines(t, r.Csv, "2027-01,3,10,11,12.5")
	wantLines(t, r.CsvFr, "2027-01;3;10;11;12,5")
	wantLines(t, r.LabelCsv, "2027-01,justice.gouv.fr,3,9,10,2,12.5", "2027-01,other,1,1,1,0,")
	wantLines(t, r.LabelCsvFr, "2027-01;justice.gouv.fr;3;9;10;2;12,5", "2027-01;other;1;1;1;0;")
}
