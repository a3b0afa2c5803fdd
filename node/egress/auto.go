package egress

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/egress/plan"
	"maille/proto/livekit"
)

const (
	// autoStartTimeout is how long the service keeps trying to start one of a room's automatic recordings.
	autoStartTimeout       = 30 * time.Second
	autoStartRetryInterval = time.Second
)

// autoStarter starts recordings in response to room events.
type autoStarter struct {
	*env
	topology   *topology
	runner     *runner
	quotas     *quotas
	dispatcher *dispatcher

	mu sync.Mutex // guards the fields below
	// triggers counts the automatic recordings that each participant has caused since triggersSince.
	triggers      map[trigger]int
	triggersSince time.Time
}

// onEvent starts the automatic recordings configured in a room's settings (LiveKit's RoomEgress): room composite, per
// participant and per track. It does not block.
func (a *autoStarter) onEvent(e *livekit.WebhookEvent) {
	record := a.topology.room(e.GetRoom().GetName())
	if len(record.GetSettings().GetEgress()) == 0 {
		return
	}
	auto := new(livekit.RoomEgress)
	if err := proto.Unmarshal(record.Settings.Egress, auto); err != nil {
		a.log.Warn("cannot decode the auto egress settings of a room", "room", record.Name, "err", err)
		return
	}
	info := plan.Auto(e, auto)
	if info == nil {
		return
	}
	switch n := a.countTrigger(e); {
	case n == maxTriggers+1:
		a.log.Warn("participant has caused too many automatic recordings; skipping further ones", "room", record.Name, "participant", e.Participant.GetIdentity())
	case n <= maxTriggers:
		a.runner.spawn(func() { a.startWithRetry(info) })
	}
}

// startWithRetry starts a recording, retrying as long as no node is available.
func (a *autoStarter) startWithRetry(info *livekit.EgressInfo) {
	ctx, cancel := context.WithTimeout(a.watching, autoStartTimeout)
	defer cancel()
	for {
		err := a.quotas.check(info.RoomName, automaticPercent)
		if err == nil {
			_, err = a.dispatcher.start(ctx, proto.CloneOf(info))
		}
		if err == nil {
			return
		}
		if status.Code(err) != codes.Unavailable || ctx.Err() != nil {
			a.log.Warn("failed to start automatic recording", "room", info.RoomName, "err", err)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(autoStartRetryInterval):
		}
	}
}

// CheckAuto returns a gRPC status error if one of a room's automatic recordings could never start.
func CheckAuto(auto *livekit.RoomEgress) error { return plan.CheckAuto(auto) }

// trigger identifies a participant who causes automatic recordings.
type trigger struct{ room, identity string }

// countTrigger counts an automatic recording that an event causes, and returns the number of those that its participant
// has caused in the current interval.
func (a *autoStarter) countTrigger(e *livekit.WebhookEvent) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.triggersSince) >= triggerInterval {
		a.triggers, a.triggersSince = make(map[trigger]int), time.Now()
	}
	who := trigger{e.Room.Name, e.Participant.GetIdentity()}
	a.triggers[who]++
	return a.triggers[who]
}
