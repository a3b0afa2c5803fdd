package cutover

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"maille/node/config"
	cutoverpb "maille/proto/cutover"
)

type side = cutoverpb.Side

const (
	noSide      = cutoverpb.Side_SIDE_UNSPECIFIED
	mailleSide  = cutoverpb.Side_SIDE_MAILLE
	livekitSide = cutoverpb.Side_SIDE_LIVEKIT
)

// fullShare is the share of all rooms, in percent.
const fullShare = 100

// ruledSide returns the side that a rule gives a new room. scope is the name of the room's scope, or "". The share
// selects by a hash of the name, so that a larger share includes the rooms of a smaller one.
func ruledSide(rule *cutoverpb.Rule, room, scope string) side {
	sum := sha256.Sum256([]byte(room))
	if binary.BigEndian.Uint64(sum[:])%fullShare < uint64(rule.GetShare()) || slices.Contains(rule.GetScopes(), scope) ||
		slices.ContainsFunc(rule.GetRooms(), func(pattern string) bool { return config.Matches(pattern, room) }) {
		return mailleSide
	}
	return livekitSide
}

// Describe says which new rooms a rule selects.
func Describe(rule *cutoverpb.Rule) string {
	text := fmt.Sprintf("%d%% of new rooms", rule.GetShare())
	if len(rule.GetRooms()) > 0 {
		text += ", plus those named " + strings.Join(rule.Rooms, " or ")
	}
	if len(rule.GetScopes()) > 0 {
		text += ", plus those of scope " + strings.Join(rule.Scopes, " or ")
	}
	return text
}

// trustMargin lets a node that is not current use the assignments that arrived just after its last confirmation.
const trustMargin = currentTimeout

// knowledge is what a node knows about a room without asking anyone.
type knowledge struct {
	assignment *cutoverpb.Assignment // nil if there is none
	// current is true if the node has applied the leader's log within currentTimeout. confirmed is when it last did so.
	current   bool
	confirmed time.Time
	open      bool // on this node
}

// verdict is what a node does with a request for a room.
type verdict int

const (
	refuse verdict = iota
	serve
	forward
	forwardIfRunning // only if LiveKit lists the room
	commit           // write an assignment first
)

func (k knowledge) verdict() verdict {
	a := k.assignment
	settled := a != nil && a.ReleasingMs == 0
	switch {
	case k.current && settled && a.Side == livekitSide:
		return forward
	case k.current && settled, k.open:
		return serve
	case k.current:
		return commit
	case a.GetSide() == livekitSide:
		return forwardIfRunning
	case settled && a.CreatedMs <= k.confirmed.Add(trustMargin).UnixMilli():
		return serve
	}
	return refuse
}

// firstSide returns the side of a room without an assignment: where it runs, or else the wanted one. It calls
// runsOnLiveKit only if the answer matters.
func firstSide(wanted side, runsHere bool, runsOnLiveKit func() (bool, error)) (side, error) {
	if runsHere {
		return mailleSide, nil
	}
	if wanted == livekitSide {
		return livekitSide, nil
	}
	switch runs, err := runsOnLiveKit(); {
	case err != nil:
		return noSide, err
	case runs:
		return livekitSide, nil
	}
	return mailleSide, nil
}
