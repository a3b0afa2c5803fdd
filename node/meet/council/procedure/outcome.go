package procedure

import (
	"slices"

	"maille/node/document"
	meetpb "maille/proto/meet"
)

// The choices of a formal vote.
const (
	For = iota
	Against
	Abstain
)

// Attendance counts the council's members by their status at one vote.
type Attendance struct {
	Members       int `json:"members"`
	Present       int `json:"present"`
	Represented   int `json:"represented"`
	Absent        int `json:"absent"`
	NotTakingPart int `json:"not_taking_part"`
	// Counted is the number of members who count towards the quorum, which needs Required of them.
	Counted  int  `json:"counted"`
	Required int  `json:"required"`
	Quorate  bool `json:"quorate"`
}

// AttendanceOf returns the figures of a vote whose roll is drawn. For the quorum, those who do not take part count
// neither as present nor as members.
func AttendanceOf(p *meetpb.Poll) Attendance {
	a := Attendance{Absent: len(p.Absent), NotTakingPart: len(p.NotTakingPart)}
	for _, v := range p.Roll {
		if IsProxy(v) {
			a.Represented++
		} else {
			a.Present++
		}
	}
	concerned := len(p.Roll) + a.Absent
	a.Members, a.Counted = concerned+a.NotTakingPart, a.Present
	if p.Rules.GetProxiesCount() {
		a.Counted += a.Represented
	}
	switch p.Rules.GetQuorum() {
	case meetpb.Rules_MORE_THAN_HALF:
		a.Required = concerned/2 + 1
	case meetpb.Rules_ONE_THIRD:
		a.Required = (concerned + 2) / 3
	case meetpb.Rules_TWO_THIRDS:
		a.Required = (2*concerned + 2) / 3
	case meetpb.Rules_NUMBER:
		a.Required = int(p.Rules.QuorumNumber)
	}
	a.Quorate = a.Counted >= a.Required
	return a
}

// OutcomeOf returns "" for a poll that decides nothing: a quick one, one that is not counted yet, or a vote that is
// stored without rules. byCastingVote is true if a casting vote has broken a tie.
func OutcomeOf(p *meetpb.Poll) (_ document.Outcome, byCastingVote bool) {
	switch {
	case p.Cancellation != meetpb.Poll_NONE:
		return document.Cancelled, false
	case p.State != meetpb.Poll_CLOSED || p.Rules == nil:
		return "", false
	}
	attendance := AttendanceOf(p)
	if !attendance.Quorate {
		return document.NoQuorum, false
	}
	yes, no := int(p.Counts[For]), int(p.Counts[Against])
	var adopted bool
	switch p.Rules.Majority {
	case meetpb.Rules_VOTES_CAST:
		casting := castingBallot(p)
		byCastingVote = yes == no && casting != nil
		adopted = yes > no || byCastingVote && casting.Choice == For
	case meetpb.Rules_MEMBERS:
		adopted = 2*yes > attendance.Members
	case meetpb.Rules_TWO_THIRDS_CAST:
		adopted = yes > 0 && 3*yes >= 2*(yes+no)
	}
	if adopted {
		return document.Adopted, byCastingVote
	}
	return document.Rejected, byCastingVote
}

// castingBallot returns the ballot that would break a tie, or nil. In a secret vote it would reveal its voter's choice.
func castingBallot(p *meetpb.Poll) *meetpb.Voter {
	i := slices.IndexFunc(p.Roll, func(v *meetpb.Voter) bool {
		return v.Member != 0 && v.Member == p.Rules.CastingVote && !IsProxy(v) && v.Voted && v.Choice != Abstain
	})
	if i < 0 || p.Kind != meetpb.Poll_ROLL_CALL {
		return nil
	}
	return p.Roll[i]
}
