package egress

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/plan"
	"maille/node/egress/statemachine"
	"maille/node/room/events"
	"maille/node/util/pause"
	"maille/node/webhook"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// autoStartTimeout is how long the service keeps trying to start one of a room's automatic recordings.
	autoStartTimeout       = 30 * time.Second
	autoStartRetryInterval = time.Second
	// autoCheckInterval is how often a room's participants are compared with its automatic recordings.
	autoCheckInterval = 2 * time.Second
	// autoEventTimeout is how long that check leaves a recording to the node that got its event. It exceeds
	// bucketCheckTimeout, the slowest step of an ordinary start.
	autoEventTimeout = 5 * time.Second
)

// autoStarter starts the recordings in a room's settings (LiveKit's RoomEgress): one each for the room, for a
// participant's identity and for a track. An event starts them promptly. A periodic check starts those whose event was
// lost with its node, and those that ended while their participants were away.
type autoStarter struct {
	*env
	topology   *topology
	registry   *registry
	runner     *runner
	quotas     *quotas
	dispatcher *dispatcher

	mu sync.Mutex // guards the fields below
	// starting holds the egress IDs that this node is trying to start.
	starting map[string]bool
	// triggers counts the automatic recordings that each participant has caused since triggersSince.
	triggers      map[trigger]int
	triggersSince time.Time
	// refused holds the session for which an egress ID has been refused since triggersSince.
	refused map[string]string
}

// trigger identifies a participant who causes automatic recordings.
type trigger struct{ room, identity string }

// onEvent starts the automatic recording that an event calls for. It does not block.
func (a *autoStarter) onEvent(e *livekit.WebhookEvent) {
	room := a.topology.room(e.GetRoom().GetName())
	if auto := a.settings(room); auto != nil {
		if info, _ := a.missing(room, auto, e); info != nil {
			a.start(e, info)
		}
	}
}

// settings returns nil if a room has no automatic recordings.
func (a *autoStarter) settings(room *meshpb.Room) *livekit.RoomEgress {
	auto := new(livekit.RoomEgress)
	if len(room.GetSettings().GetEgress()) == 0 {
		return nil
	}
	if err := proto.Unmarshal(room.Settings.Egress, auto); err != nil {
		a.log.Warn("cannot decode the auto egress settings of a room", "room", room.Name, "err", err)
		return nil
	}
	return auto
}

// missing returns the recording that an event calls for, unless it is running or is meant to have ended. again is set
// if it follows an earlier one. All nodes give it the same egress ID, so that it exists once even if several start it.
func (a *autoStarter) missing(
	room *meshpb.Room, auto *livekit.RoomEgress, e *livekit.WebhookEvent,
) (info *livekit.EgressInfo, again bool) {
	if info = plan.Auto(e, auto); info == nil {
		return nil, false
	}
	info.RoomId = room.Sid
	_ = webhook.Confine(a.ctx, info, a.deps.Keys, a.deps.Config.Current().Scopes) // completes the request; start checks it
	next, label := plan.Again(info), requestLabel(info)
	var last *meshpb.Recording
	for _, row := range append(a.registry.recordings.Find(label), a.registry.recordings.Find(requestLabel(next))...) {
		if a.registry.endTime(row.Value, infoOf(row.Value)).IsZero() {
			return nil, false
		}
		if last == nil || row.Value.AskedNs > last.AskedNs {
			last = row.Value
		}
	}
	if last != nil {
		if !a.continues(last, e) {
			return nil, false
		}
		info = next
	}
	info.EgressId = "EG_" + digest([]byte(label+infoOf(last).GetEgressId()))
	return info, last != nil
}

// continues reports whether another recording follows one that has ended. One that was stopped, has failed or has
// reached a limit is followed only for a participant who has joined since.
func (a *autoStarter) continues(rec *meshpb.Recording, e *livekit.WebhookEvent) bool {
	info := infoOf(rec)
	if why := statemachine.ReasonOf(info.Details); why == statemachine.ReasonEmpty || why == statemachine.ReasonShutdown {
		return true
	}
	end := max(a.registry.endTime(rec, info).UnixNano(), a.registry.cutTime(rec, info.EgressId))
	return e.Event == events.Joined && time.UnixMilli(e.Participant.JoinedAtMs).UnixNano() > end
}

// digest returns 70 bits of a hash, which is as many as a random ID has.
func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return base32.StdEncoding.EncodeToString(sum[:])[:14]
}

// checks reports whether this node checks a room. Only the room's nodes know its participants.
func (a *autoStarter) checks(room *meshpb.Room) bool {
	serving := state.ServingNodes(room)
	return a.cluster.Designated(cluster.Chore{
		Delay: autoCheckInterval, Eligible: func(node string) bool { return slices.Contains(serving, node) },
	})
}

// run checks this node's share of the rooms until ctx is done.
func (a *autoStarter) run(ctx context.Context) {
	var noticed map[string]time.Time // since when recordings have been missing, by egress ID
	for pause.For(ctx, autoCheckInterval) {
		before := noticed
		noticed = make(map[string]time.Time)
		for room := range a.deps.Raft.State().RoomsOn(a.cluster.Self()) {
			if auto := a.settings(room); auto != nil && a.checks(room) {
				a.check(room, auto, before, noticed)
			}
		}
	}
}

func (a *autoStarter) check(room *meshpb.Room, auto *livekit.RoomEgress, before, noticed map[string]time.Time) {
	participants, err := a.deps.Rooms.Participants(room)
	if err != nil { // the roster is not complete yet
		return
	}
	for _, e := range eventsLeadingTo(room, participants) {
		info, again := a.missing(room, auto, e)
		born := time.UnixMilli(max(room.CreatedMs, e.Participant.GetJoinedAtMs()))
		if info == nil || !again && time.Since(born) > endedTTL { // a recording that was stopped may have expired
			continue
		}
		since, ok := before[info.EgressId]
		if !ok {
			since = time.Now()
		}
		noticed[info.EgressId] = since
		if eventless := again && e.Event == events.RoomStarted; eventless || time.Since(since) >= autoEventTimeout {
			a.start(e, info)
		}
	}
}

// eventsLeadingTo returns the events that call for the automatic recordings of a room's present state.
func eventsLeadingTo(room *meshpb.Room, participants []*livekit.ParticipantInfo) (out []*livekit.WebhookEvent) {
	named := &livekit.Room{Name: room.Name}
	participants = slices.DeleteFunc(participants, func(p *livekit.ParticipantInfo) bool {
		return p.State != livekit.ParticipantInfo_ACTIVE
	})
	if slices.ContainsFunc(participants, func(p *livekit.ParticipantInfo) bool {
		return !p.GetPermission().GetHidden() && (p.Kind == livekit.ParticipantInfo_STANDARD || p.Kind == livekit.ParticipantInfo_SIP)
	}) {
		out = append(out, &livekit.WebhookEvent{Event: events.RoomStarted, Room: named})
	}
	for _, p := range participants {
		out = append(out, &livekit.WebhookEvent{Event: events.Joined, Room: named, Participant: p})
		for _, t := range p.Tracks {
			out = append(out, &livekit.WebhookEvent{Event: events.TrackPublished, Room: named, Participant: p, Track: t})
		}
	}
	return out
}

// start starts a recording in the background, unless that is under way or pointless.
func (a *autoStarter) start(e *livekit.WebhookEvent, info *livekit.EgressInfo) {
	id, session, who := info.EgressId, e.Participant.GetSid(), trigger{e.Room.Name, e.Participant.GetIdentity()}
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.triggersSince) >= triggerInterval {
		a.triggers, a.refused, a.triggersSince = make(map[trigger]int), make(map[string]string), time.Now()
	}
	if refusedFor, refused := a.refused[id]; a.starting[id] || refused && refusedFor == session {
		return
	}
	if a.triggers[who]++; a.triggers[who] > maxTriggers {
		if a.triggers[who] == maxTriggers+1 {
			a.log.Warn("participant has caused too many automatic recordings; skipping further ones", "room", who.room, "participant", who.identity)
		}
		return
	}
	a.starting[id] = true
	a.runner.spawn(func() {
		err := errPanic
		defer func() {
			a.mu.Lock()
			defer a.mu.Unlock()
			if delete(a.starting, id); err != nil && status.Code(err) != codes.Unavailable {
				a.refused[id] = session
			}
		}()
		if err = a.startWithRetry(info); err != nil {
			a.log.Warn("failed to start automatic recording", "room", info.RoomName, "err", err)
		}
	})
}

// startWithRetry starts a recording, retrying as long as no node is available.
func (a *autoStarter) startWithRetry(info *livekit.EgressInfo) error {
	ctx, cancel := context.WithTimeout(a.watching, autoStartTimeout)
	defer cancel()
	for {
		err := a.quotas.check(info.RoomName, automaticPercent)
		if err == nil {
			_, err = a.dispatcher.start(ctx, proto.CloneOf(info), info.EgressId)
		}
		if status.Code(err) == codes.AlreadyExists {
			return nil
		}
		if status.Code(err) != codes.Unavailable {
			return err
		}
		if !pause.For(ctx, autoStartRetryInterval) {
			if a.watching.Err() == nil {
				a.counters.countStart(err)
			}
			return err
		}
	}
}

// CheckAuto returns a gRPC status error if one of a room's automatic recordings could never start.
func CheckAuto(auto *livekit.RoomEgress) error { return plan.CheckAuto(auto) }
