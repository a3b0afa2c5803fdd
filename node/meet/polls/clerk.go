package polls

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"maille/node/meet/webapi"
	"maille/relay/fault"
)

// recordConcurrency is the number of ballots that one request commits at a time. Raft batches them.
const recordConcurrency = 16

// recordBallots enters the open votes of members who sit in the room. It returns the numbers of the ballots that were
// cast before, which stay as they are. After an error, the same request can be sent again.
func (s *Service) recordBallots(c *webapi.Call) (any, error) {
	var q struct {
		Ballots []struct {
			Number int
			Choice *uint32
		}
		Nonce string
	}
	if err := c.Decode(&q); err != nil || len(q.Ballots) > electorateLimit {
		return nil, cmp.Or[error](err, errElectorate)
	}
	row, err := s.lookUp(c)
	if err != nil {
		return nil, err
	}
	var ballots []ballot
	var numbers []string
	for _, entry := range q.Ballots {
		if entry.Choice == nil || int(*entry.Choice) >= len(voteChoices) {
			return nil, webapi.Invalid("each ballot needs the choice 0, 1 or 2")
		}
		b := ballot{Number: entry.Number, Choice: *entry.Choice, Nonce: q.Nonce, recorded: true}
		if _, inRoom := slotOf(row.Value, c.Pass.Attendee, b); !inRoom {
			return nil, webapi.Invalid("only the ballots of members in the room can be recorded, in a roll call")
		}
		ballots, numbers = append(ballots, b), append(numbers, strconv.Itoa(b.Number))
	}
	c.Setting = fmt.Sprintf("%s %s", c.Setting, strings.Join(numbers, ","))
	errs := slices.Repeat([]error{fault.ErrPanic}, len(ballots))
	s.opts.Faults.Unit(fault.APICall, nil).Each(len(ballots), recordConcurrency, func(i int) {
		_, errs[i] = s.cast(c.Ctx, row.ID, c.Pass.Attendee, ballots[i])
	})
	already := []int{}
	for i, err := range errs {
		if err == errVoted {
			already, errs[i] = append(already, ballots[i].Number), nil
		}
	}
	return map[string]any{"already_voted": already}, cmp.Or(errs...)
}
