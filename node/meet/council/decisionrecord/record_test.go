package decisionrecord

import (
	"strings"
	"testing"
	"time"

	"maille/node/document"
	"maille/node/meet/council/procedure"
	meetpb "maille/proto/meet"
)

// bench/integration checks the record of a council. This one has a vote of v1.3.0, and a secret one a month later.
func TestRecordHasASectionForEachSitting(t *testing.T) {
	first := time.Date(2027, 2, 1, 18, 0, 0, 0, time.UTC)
	r := New("en", time.UTC, "Board")
	r.Add(&meetpb.Poll{
		Kind: meetpb.Poll_ROLL_CALL, State: meetpb.Poll_CLOSED, Question: "Old", OpenedMs: first.UnixMilli(),
		Roll: []*meetpb.Voter{{Name: "Ann", Voted: true}, {Name: "Ann", ProxyFor: "Paul"}},
	}, document.Vote{Kind: document.RollCall, Counts: []uint32{1, 0, 0}, Electorate: 2})
	r.Add(&meetpb.Poll{
		Kind: meetpb.Poll_SECRET, State: meetpb.Poll_CLOSED, Question: "New",
		OpenedMs: first.AddDate(0, 1, 0).UnixMilli(),
		Rules:    procedure.New().Rules, Counts: []uint32{0, 1, 0}, Receipts: []*meetpb.Receipt{{Code: "R", Choice: 1}},
		Roll:   []*meetpb.Voter{{Member: 1, Name: "Ann", Voted: true}},
		Absent: []*meetpb.Voter{{Member: 2, Name: "Paul"}},
	}, document.Vote{Kind: document.SecretVote, Outcome: document.NoQuorum})

	var lines []string
	for _, p := range r.Finish().Paragraphs {
		var spans []string
		for _, s := range p.Spans {
			spans = append(spans, s.Text)
		}
		lines = append(lines, strings.Join(spans, " "))
	}
	const want = `Record of decisions – Board
Sitting of 1 February 2027, 18:00 (UTC)
1. Old
Roll call, opened at 18:00.
Entitled to vote: 2
Ballots cast: 1
For: 1
Against: 0
Abstain: 0
For (1): Ann
Did not vote (1): Paul, by proxy to Ann
Sitting of 1 March 2027, 18:00 (UTC)
Members in office: 2
Present (1): Ann
Absent (1): Paul
1. New
Secret ballot, opened at 18:00.
Members in office: 2 – Present: 1 – Represented: 0 – Absent: 1
No quorum: 1 present, 2 needed
Entitled to vote: 1 – Ballots cast: 1 – Votes cast: 1
For: 0 – Against: 1 – Abstain: 0
No quorum. No decision was taken.
Voted (1): Ann
Receipts, Against: R`
	if got := strings.Join(lines[:len(lines)-1], "\n"); got != want {
		t.Errorf("the record is:\n%s", got)
	}
}
