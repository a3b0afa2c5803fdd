package join

import (
	"context"
	"errors"
	"testing"

	"maille/node/signal"
	"maille/proto/livekit"
)

// fakeSeats returns the node that serves ann, either immediately or only after the other nodes have reported.
type fakeSeats struct {
	now, later string
	moving     bool
	waited     bool
}

func (f *fakeSeats) Seat(string, string) (string, bool) { return f.now, f.moving }
func (f *fakeSeats) AwaitPeers(context.Context)         { f.waited, f.now = true, f.later }

// A resume waits for the other nodes only if this node does not know the participant, because a node that has just
// started is slow to respond.
func TestKnownParticipantResumesImmediately(t *testing.T) {
	for name, tc := range map[string]struct {
		seats  fakeSeats
		waits  bool
		moving bool
		to     string
	}{
		"here":               {seats: fakeSeats{now: "paris"}},
		"moving":             {seats: fakeSeats{now: "paris", moving: true}, moving: true},
		"elsewhere":          {seats: fakeSeats{now: "lyon"}, to: "lyon"},
		"elsewhere, unknown": {seats: fakeSeats{later: "lyon"}, to: "lyon", waits: true},
		"nowhere":            {waits: true},
	} {
		err := checkSeat(t.Context(), &tc.seats, "paris", &signal.Join{Identity: "ann", Request: &livekit.JoinRequest{}})
		r, _ := errors.AsType[*redirect](err)
		if r == nil {
			r = new(redirect)
		}
		if tc.seats.waited != tc.waits || r.moving != tc.moving || r.node != tc.to {
			t.Errorf("%s: waited %t, then %v", name, tc.seats.waited, err)
		}
	}
}
