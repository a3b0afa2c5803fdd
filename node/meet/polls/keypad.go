package polls

import (
	"context"
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

// Keypad is the polls' part of sip.Meetings. Its callers are in a room, so they are admitted.
type Keypad struct{ s *Service }

// Keypad returns what phone calls use.
func (s *Service) Keypad() Keypad { return Keypad{s} }

// OpenPoll implements sip.Meetings.
func (k Keypad) OpenPoll(room string, attributes map[string]string) (poll string, choices int, formal bool) {
	id, isMeeting := directory.MeetingID(room)
	if !isMeeting {
		return "", 0, false
	}
	last := lastOpened(k.s.agendaOf(id).rows)
	if last.Value.GetState() != meetpb.Poll_OPEN {
		return "", 0, false
	}
	seat, seated := credentials.SeatOf(attributes)
	if own := k.s.ownBallots(last, seat.Attendee); seated && len(own) > 0 && !own[0].Cast {
		choices = len(choicesOf(last.Value))
	}
	return last.ID, choices, last.Value.Kind != meetpb.Poll_QUICK
}

// Vote implements sip.Meetings.
func (k Keypad) Vote(
	ctx context.Context, poll string, attributes map[string]string, choice int, nonce string,
) (counted bool, _ error) {
	p, ok := k.s.polls.Get(poll)
	seat, seated := credentials.SeatOf(attributes)
	if !ok || !seated {
		return false, nil
	}
	own := k.s.ownBallots(pollRow{ID: poll, Value: p}, seat.Attendee)
	if len(own) == 0 {
		return false, nil
	}
	_, err := k.s.cast(ctx, poll, seat.Attendee, ballot{Number: own[0].Number, Choice: uint32(choice), Nonce: nonce})
	if slices.Contains([]error{errVoted, errClosed, errCancelled, errNoPoll}, err) {
		return false, nil
	}
	return err == nil, err
}
