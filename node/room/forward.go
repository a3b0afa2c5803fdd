package room

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room/changelog"
	"maille/node/room/data"
	"maille/node/room/media"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/room/sid"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay/audio"
)

// A participant can be forwarded into a second room (LiveKit's ForwardParticipant). The node that serves the
// participant also opens the second room and publishes the participant's tracks there. Other nodes receive these tracks
// over links like any others. Forwarding stops when the participant leaves or is removed from the second room. If the
// participant migrates, the new node restarts the forwarding.

// forwarding is the state shared between a participant and its forwarded copy in another room. The loops of the two
// rooms never wait for each other.
type forwarding struct {
	into   *Room
	source *Room   // nil for a caller
	caller *Caller // nil if the source is a participant of another room

	mu         sync.Mutex // guards the fields below
	member     *roster.Member
	tracks     []media.Forwardable
	dataTracks []data.Forwardable
	ended      bool // set by either room
	endReason  livekit.DisconnectReason
}

func (f *forwarding) update(change func()) {
	defer f.into.notify(func(e *pendingEvents) { e.forwards = true })
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *forwarding) end() { f.update(func() { f.ended = true }) }

func (f *forwarding) state() (m *roster.Member, tracks []media.Forwardable, over bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.member, f.tracks, f.ended
}

func (f *forwarding) data() []data.Forwardable {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.dataTracks
}

func (f *forwarding) reason() livekit.DisconnectReason {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.endReason, livekit.DisconnectReason_CLIENT_INITIATED)
}

func (r *Room) NodeOf(identity string) (node string, err error) {
	err = r.callErr(func() error {
		m := r.roster.Get(identity)
		switch {
		case m == nil:
			return r.participantNotFound(identity)
		case isForwarded(m.Info):
			return status.Errorf(codes.FailedPrecondition, "participant %q is already forwarded from another room; forward it from its original room", identity)
		}
		node = m.Node
		return nil
	})
	return node, err
}

// Forward forwards a participant into another room on this node. It must not be called from either room's loop.
// restored is true if the request comes from Env.Forward rather than the server API.
func (r *Room) Forward(ctx context.Context, identity string, into *Room, restored bool) error {
	f, there := &forwarding{into: into, source: r}, false
	var w *write
	err := r.callErr(func() error {
		if f := r.forwarded[identity]; f != nil && f.from.caller != nil {
			return status.Errorf(codes.FailedPrecondition, "participant %q is a phone caller or an ingress, which cannot be forwarded", identity)
		}
		p := r.local[identity]
		if p == nil || !p.present || p.takeover != nil {
			return errMigrating(identity)
		}
		if _, wanted := p.forwards.byRoom[into.name]; restored && !wanted {
			return status.Errorf(codes.Aborted, "participant %q is no longer forwarded", identity)
		}
		w = p.newWrite()
		if old := p.forwards.byRoom[into.name]; old != nil && old.into == into {
			_, _, over := old.state()
			there = !over
		}
		f.member, f.tracks, f.dataTracks = p.member(), p.publisher.Forwardable(), p.data.Forwardable()
		return nil
	})
	if err == nil && !there {
		err = w.target.forwards.start(f, restored)
	}
	if err != nil || restored {
		return err
	}
	return w.acknowledge(ctx)
}

// forwards holds the rooms into which a participant is forwarded.
type forwards struct {
	participant *Participant

	byRoom map[string]*forwarding // by destination room; nil until that room is open
}

func (fs *forwards) start(f *forwarding, restored bool) error {
	p := fs.participant
	if err := f.into.callErr(func() error { return f.into.addForwarded(f) }); err != nil {
		return err
	}
	err := p.room.callErr(func() error {
		if p.ended() {
			return errMigrating(p.identity)
		}
		if fs.set(f.into.name, f); restored {
			p.room.announce(p)
		} else {
			p.Record(&roompb.Change{Field: roompb.Change_FORWARD, Key: f.into.name, On: true})
		}
		return nil
	})
	if err != nil {
		f.end()
	}
	return err
}

func (fs *forwards) set(to string, f *forwarding) {
	if fs.byRoom == nil {
		fs.byRoom = make(map[string]*forwarding)
	}
	fs.byRoom[to] = f
}

// restore restarts the forwarding that was set up by another node or by the client's previous session. The
// history takes precedence over the given destinations.
func (fs *forwards) restore(to []string) {
	p := fs.participant
	for _, c := range p.history.Changes {
		if c.Field == roompb.Change_FORWARD {
			to = append(slices.Clip(to), c.Key)
		}
	}
	for _, name := range to {
		f, started := fs.byRoom[name]
		if c := changelog.Find(p.history, roompb.Change_FORWARD, name); c != nil && !c.On {
			if delete(fs.byRoom, name); f != nil {
				f.end()
			}
			continue
		}
		if started {
			continue
		}
		fs.set(name, nil)
		p.room.env.Forward(p.room, p.identity, name, func() {
			p.room.post(func() {
				if f, known := fs.byRoom[name]; known && f == nil && !p.ended() {
					delete(fs.byRoom, name)
					p.room.announce(p)
				}
			})
		})
	}
}

func (fs *forwards) update(m *roster.Member) {
	p := fs.participant
	for _, f := range fs.byRoom {
		if f != nil {
			f.update(func() { f.member, f.tracks, f.dataTracks = m, p.publisher.Forwardable(), p.data.Forwardable() })
		}
	}
}

func (fs *forwards) check() {
	p := fs.participant
	for name, f := range fs.byRoom {
		if f == nil {
			continue
		}
		if _, _, over := f.state(); !over {
			continue
		}
		delete(fs.byRoom, name)
		if why := f.reason(); why == livekit.DisconnectReason_PARTICIPANT_REMOVED || why == livekit.DisconnectReason_ROOM_DELETED {
			p.Record(&roompb.Change{Field: roompb.Change_FORWARD, Key: name})
		} else {
			p.room.announce(p)
		}
	}
}

func (fs *forwards) end() {
	for _, f := range fs.byRoom {
		if f != nil {
			f.end()
		}
	}
}

// forwarded is a participant forwarded into this room from another one. It has no client connection to this room.
type forwarded struct {
	localMember
	from    *forwarding
	loudest audio.Ranking // selects what a caller hears
}

func (r *Room) addForwarded(from *forwarding) error {
	m, _, _ := from.state()
	now := r.env.Now()
	f := &forwarded{from: from, localMember: localMember{
		room: r, joinedNS: now.UnixNano(),
		info: &livekit.ParticipantInfo{Sid: sid.New(sid.Participant), JoinedAt: now.Unix(), JoinedAtMs: now.UnixMilli()},
	}}
	known := r.roster.Get(m.Info.Identity)
	taken := known != nil && !isForwarded(known.Info)
	replace := from.caller != nil && from.caller.Replace
	if from.caller != nil { // a caller who redials after a node failure can reuse the identity
		taken = !replace && known != nil && (known.Node == r.env.Self() || r.env.Linked(known.Node))
	}
	if p := r.local[m.Info.Identity]; p != nil && replace {
		r.remove(p, livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT)
	}
	switch {
	case taken:
		return status.Errorf(codes.AlreadyExists, "room %q already has a participant %q", r.name, m.Info.Identity)
	case known != nil: // replace the stale entry from the participant's previous node
		f.joinedNS = max(f.joinedNS, known.JoinedNs+1)
		if old := r.forwarded[m.Info.Identity]; old != nil && replace {
			r.endForwarded(old, livekit.DisconnectReason_DUPLICATE_IDENTITY)
		} else if old != nil {
			r.endForwarded(old, livekit.DisconnectReason_CLIENT_INITIATED)
		}
	case r.capacity.full(m.Info):
		return status.Errorf(codes.ResourceExhausted, "room %q is full", r.name)
	}
	f.publisher = r.tracks.NewPublisher(f, nil)
	r.forwarded[m.Info.Identity] = f
	r.noteOccupied()
	f.sync()
	r.log.Info("participant without a client joined", "identity", m.Info.Identity, "sid", f.info.Sid, "kind", m.Info.Kind, "forwarded", from.caller == nil)
	return nil
}

func isForwarded(info *livekit.ParticipantInfo) bool {
	return slices.Contains(info.KindDetails, livekit.ParticipantInfo_FORWARDED)
}

func (f *forwarded) sync() {
	m, tracks, over := f.from.state()
	if over {
		f.room.endForwarded(f, f.from.reason())
		return
	}
	info := proto.CloneOf(m.Info)
	info.Sid, info.JoinedAt, info.JoinedAtMs = f.info.Sid, f.info.JoinedAt, f.info.JoinedAtMs
	info.Tracks, info.DataTracks = nil, f.room.data.Forward(info.Identity, f.from.data())
	if f.from.caller == nil {
		info.KindDetails = append(info.KindDetails, livekit.ParticipantInfo_FORWARDED)
	} else {
		tracks = permitted(tracks, info.Permission)
	}
	f.info = info
	f.publisher.Forward(tracks, m.Permission)
	f.nextVersion()
	f.room.reportMember(f.member())
}

// endForwarded removes a forwarded participant or a caller from the room. The source room of a forwarded participant
// detects the removal asynchronously.
func (r *Room) endForwarded(f *forwarded, why livekit.DisconnectReason) {
	identity := f.info.Identity
	if r.forwarded[identity] != f {
		return
	}
	delete(r.forwarded, identity)
	r.data.Listen(identity, nil)
	if _, _, over := f.from.state(); !over && f.from.caller != nil {
		_ = f.from.caller.unit.Do(func() { f.from.caller.Ended(why) })
	}
	f.from.update(func() { f.from.ended, f.from.endReason = true, why })
	if source := f.from.source; source != nil {
		source.notify(func(e *pendingEvents) { e.forwards = true })
	}
	f.publisher.Forward(nil, nil)
	r.data.Forward(identity, nil)
	r.reportGone(identity, why)
	r.noteEmpty()
}

func (f *forwarded) handleRequest(request proto.Message) (proto.Message, error) {
	if _, remove := request.(*livekit.RoomParticipantIdentity); remove {
		f.room.endForwarded(f, livekit.DisconnectReason_PARTICIPANT_REMOVED)
		return new(livekit.RemoveParticipantResponse), nil
	}
	if c := f.from.caller; c != nil {
		return f.handleCallerRequest(c, request)
	}
	return nil, status.Errorf(codes.FailedPrecondition, "participant %q is forwarded from another room; call this method on its original room", f.info.Identity)
}

// The remaining media.Participant methods are no-ops because there is no client to notify.

func (f *forwarded) Join() *signal.Join                                           { return new(signal.Join) }
func (f *forwarded) Quirks() quirks.Quirk                                         { return 0 }
func (f *forwarded) Introduce(string)                                             {}
func (f *forwarded) Tell(proto.Message)                                           {}
func (f *forwarded) Answer(proto.Message, livekit.RequestResponse_Reason, string) {}
func (f *forwarded) Changed()                                                     {} // sync already reports changes
func (f *forwarded) Do(func())                                                    {}
func (f *forwarded) History() *roompb.History                                     { return nil }
func (f *forwarded) Record(...*roompb.Change)                                     {}
