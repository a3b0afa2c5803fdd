package cutover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/proto/livekit"
)

// inventory is what LiveKit runs, and what can make it open a room.
type inventory struct {
	rooms []string
	// inUse also holds the rooms that a recording, an ingress or a dispatch rule names. LiveKit's services open those
	// without passing through the nodes.
	inUse                                map[string]bool
	recordings, ingresses, rules, trunks int
}

func (u *upstream) inventory(ctx context.Context) (*inventory, error) {
	var (
		rooms      livekit.ListRoomsResponse
		recordings livekit.ListEgressResponse
		ingresses  livekit.ListIngressResponse
		rules      livekit.ListSIPDispatchRuleResponse
		inbound    livekit.ListSIPInboundTrunkResponse
		outbound   livekit.ListSIPOutboundTrunkResponse
	)
	for _, list := range []struct {
		method            string
		request, response proto.Message
	}{
		{listEgress, &livekit.ListEgressRequest{Active: true}, &recordings},
		{listIngress, new(livekit.ListIngressRequest), &ingresses},
		{listRules, new(livekit.ListSIPDispatchRuleRequest), &rules},
		{listInboundTrunks, new(livekit.ListSIPInboundTrunkRequest), &inbound},
		{listOutboundTrunks, new(livekit.ListSIPOutboundTrunkRequest), &outbound},
		{listRooms, new(livekit.ListRoomsRequest), &rooms}, // last, because the others can open a room and then disappear
	} {
		if err := u.call(ctx, list.method, list.request, list.response); err != nil && (list.method == listRooms || !lacksService(err)) {
			return nil, fmt.Errorf("%s: %w", list.method, err)
		}
	}
	inv := &inventory{
		inUse: make(map[string]bool), recordings: len(recordings.Items), ingresses: len(ingresses.Items), rules: len(rules.Items),
		trunks: len(inbound.Items) + len(outbound.Items),
	}
	for _, r := range rooms.Rooms {
		inv.rooms, inv.inUse[r.Name] = append(inv.rooms, r.Name), true
	}
	noteRooms(inv.inUse, recordings.Items)
	noteRooms(inv.inUse, ingresses.Items)
	noteRooms(inv.inUse, rules.Items)
	return inv, nil
}

func noteRooms[M proto.Message](names map[string]bool, items []M) {
	for _, item := range items {
		for _, room := range api.RoomsOf(item) {
			names[room] = true
		}
	}
}

// split returns the rooms that also run here.
func (inv *inventory) split(here map[string]bool) []string {
	return slices.DeleteFunc(slices.Clone(inv.rooms), func(room string) bool { return !here[room] })
}

const (
	// statusTimeout limits how long a status waits for LiveKit.
	statusTimeout = 3 * time.Second
	// statusInterval limits how often a node lists LiveKit's rooms for a status, which needs no credential.
	statusInterval = time.Second
)

// inventoryCache holds the last inventory that a status has needed.
type inventoryCache struct {
	lock chan struct{} // capacity 1; guards the fields below
	at   time.Time
	inv  *inventory
	err  error
}

func (s *Service) recentInventory(ctx context.Context) (*inventory, error) {
	c := &s.inventories
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if time.Since(c.at) >= statusInterval {
		ctx, cancel := context.WithTimeout(s.ctx, statusTimeout)
		defer cancel()
		c.inv, c.err = s.livekit.inventory(ctx)
		c.at = time.Now()
	}
	return c.inv, c.err
}
