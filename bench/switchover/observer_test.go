package switchover

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// observeInterval is much shorter than the departure timeout, for which even the briefest split would last.
const observeInterval = 250 * time.Millisecond

// roomSIDs maps the names of rooms to their SIDs.
type roomSIDs map[string]string

// listRooms calls ListRooms, and fails if a name is listed twice.
func listRooms(ctx context.Context, addr string) (roomSIDs, error) {
	list := new(livekit.ListRoomsResponse)
	if err := call(ctx, addr, "ListRooms", "", new(livekit.ListRoomsRequest), list); err != nil {
		return nil, err
	}
	rooms := make(roomSIDs)
	for _, r := range list.Rooms {
		if _, ok := rooms[r.Name]; ok {
			return nil, fmt.Errorf("ListRooms on %s returns %s twice", addr, r.Name)
		}
		rooms[r.Name] = r.Sid
	}
	return rooms, nil
}

// unrecorded marks the SID of a room that is open on a node but not in the Raft state, and thus not in ListRooms.
const unrecorded = "unrecorded "

// openRooms asks each side for its own rooms.
func openRooms(ctx context.Context, n *node) (map[side]roomSIDs, error) {
	theirs, err := listRooms(ctx, liveKitAddr)
	if err != nil {
		return nil, err
	}
	status, err := n.admin.Status(ctx, new(adminpb.StatusRequest))
	if err != nil {
		return nil, err
	}
	ours := make(roomSIDs)
	for _, r := range status.Rooms {
		if ours[r.Name] = r.Sid; r.Unrecorded {
			ours[r.Name] = unrecorded + r.Sid
		}
	}
	return map[side]roomSIDs{onLiveKit: theirs, onNodes: ours}, nil
}

// observe compares the rooms of both sides until ctx is done.
func (s *scenario) observe(ctx context.Context, random *rand.Rand) error {
	for ; ctx.Err() == nil; time.Sleep(observeInterval) {
		started, n := time.Now(), s.url.pick(random)
		before, errBefore := openRooms(ctx, n)
		listed, errListed := listRooms(ctx, n.signalAddr())
		after, errAfter := openRooms(ctx, n)
		if err := cmp.Or(errBefore, errListed, errAfter); err != nil && ctx.Err() == nil && !s.url.disturbed(started) {
			return err
		}
		if errBefore != nil || errAfter != nil {
			continue
		}
		// A room with one SID before and after was open in between.
		throughout := make(map[string]side)
		for side, rooms := range before {
			for name, sid := range rooms {
				if after[side][name] != sid {
					continue
				}
				if throughout[name] != "" {
					return fmt.Errorf("room %s is split: %s on LiveKit, and %s on the nodes", name, before[onLiveKit][name], before[onNodes][name])
				}
				throughout[name] = side
				if errListed == nil && listed[name] != sid && !strings.HasPrefix(sid, unrecorded) {
					return fmt.Errorf("ListRooms on %s has %q for room %s, which is %s on %s", n.name, listed[name], name, sid, side)
				}
			}
		}
		// Every room lasts longer than a second, so a quicker comparison cannot have missed one.
		for name := range listed {
			if time.Since(started) < time.Second && cmp.Or(before[onLiveKit][name], before[onNodes][name], after[onLiveKit][name], after[onNodes][name]) == "" {
				return fmt.Errorf("ListRooms on %s returns room %s, which neither side has", n.name, name)
			}
		}
		s.comparisons.Add(1)
	}
	return nil
}
