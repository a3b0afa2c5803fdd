package room

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay/fault"
)

// Caller is a regular participant that has no LiveKit client, and whose media this process produces: a phone caller or
// an ingress. The room publishes its tracks the same way it publishes tracks forwarded from other rooms. The callbacks
// run on the room's loop. They must not block or modify their arguments. All except Ended may be nil.
type Caller struct {
	// Info holds the caller's identity, name, kind, attributes, metadata and permissions.
	Info *livekit.ParticipantInfo
	// Tracks lists the initial tracks: at most one for audio and one for video. The code that created them must close
	// them.
	Tracks []media.Forwardable
	// Hear receives the audio tracks that the caller can hear. It is called when the caller joins and whenever the list
	// may have changed.
	Hear func(tracks []media.Recordable)
	// Captured reports whether the room is being recorded or transcribed. It is called whenever Hear would be.
	Captured func(recorded, transcribed bool)
	// Muted is called when one of the caller's tracks is muted or unmuted remotely.
	Muted func(muted bool)
	// Permitted is called when the caller regains the right to publish. If it is set, their audio then starts muted.
	Permitted func()
	// Move asks the caller to join another room.
	Move func(room string)
	// Key receives the DTMF digits that other participants send to the caller.
	Key func(key string)
	// Ended is called when the caller is removed from the room. It is not called if the caller left voluntarily.
	Ended func(reason livekit.DisconnectReason)
	// Returning is true if the caller comes from another room or node. An overloaded node still accepts such a caller.
	Returning bool
	// Replace makes the caller disconnect a participant with the same identity, as a client does.
	Replace bool

	unit *fault.Unit // runs the callbacks
}

// Call is a handle to a caller who has joined a room.
type Call struct {
	f *forwarding
	// Sid is the caller's participant sid, and RoomSid is the sid of the room.
	Sid, RoomSid string
}

// AddCaller adds a caller to the room. It fails with AlreadyExists if another participant is using the identity,
// unless Replace is set.
func (r *Room) AddCaller(ctx context.Context, c *Caller) (*Call, error) {
	r.capacity.awaitInitialSync(ctx)
	c = new(*c)
	kind := fault.Call
	if c.Info.Kind == livekit.ParticipantInfo_INGRESS {
		kind = fault.Ingress
	}
	c.unit = r.env.Faults().Unit(kind, r.faults.noteFault, "room", r.name)
	info := proto.CloneOf(c.Info)
	info.State, info.Region, info.IsPublisher = livekit.ParticipantInfo_ACTIVE, r.env.Region(), true
	r.setNodeAttribute(info.Attributes)
	livekit.SetNode(info, r.env.Self())
	f := &forwarding{into: r, caller: c, member: newMember(info), tracks: c.Tracks}
	call := &Call{f: f}
	err := r.callErr(func() error {
		if err := r.addForwarded(f); err != nil {
			return err
		}
		call.Sid, call.RoomSid = r.forwarded[info.Identity].info.Sid, r.Sid()
		if c.Key != nil {
			r.data.Listen(info.Identity, func(d *roompb.Data) { _ = c.unit.Do(func() { deliverDTMF(d, c.Key) }) })
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return call, nil
}

// maxDTMFPacketSize is the size in bytes of the largest data packet that is checked for DTMF. A DTMF packet is smaller
// than this, even with the identities of its sender and several recipients.
const maxDTMFPacketSize = 4 << 10

// deliverDTMF calls key with the DTMF digit in the packet, if there is one.
func deliverDTMF(d *roompb.Data, key func(string)) {
	p := new(livekit.DataPacket)
	if len(d.Packet) > maxDTMFPacketSize || proto.Unmarshal(d.Packet, p) != nil {
		return
	}
	if k := p.GetSipDtmf(); k != nil {
		key(k.Digit)
	}
}

func newMember(info *livekit.ParticipantInfo) *roster.Member {
	return &roster.Member{Member: &roompb.Member{Info: info}}
}

// Mute is called when the caller mutes or unmutes themselves.
func (c *Call) Mute(muted bool) { c.f.mute(livekit.TrackType_AUDIO, muted) }

func (f *forwarding) mute(kind livekit.TrackType, muted bool) {
	f.update(func() { f.tracks = withMute(f.tracks, kind, muted) })
}

func withMute(tracks []media.Forwardable, kind livekit.TrackType, muted bool) []media.Forwardable {
	tracks = slices.Clone(tracks)
	for i, t := range tracks {
		if t.Info().Type == kind {
			tracks[i] = t.WithMute(muted)
		}
	}
	return tracks
}

// Publish replaces the caller's tracks, and returns them as the room lists them. A track that replaces a muted one is
// muted too.
func (c *Call) Publish(tracks []media.Forwardable) (published []*livekit.TrackInfo) {
	c.f.update(func() {
		for _, old := range c.f.tracks {
			tracks = withMute(tracks, old.Info().Type, old.Info().Muted)
		}
		c.f.tracks = tracks
	})
	c.inRoom(func(f *forwarded) {
		f.sync()
		published = proto.CloneOf(f.member().Info).Tracks
	})
	return published
}

// inRoom runs fn on the room's loop, unless the caller has left or the room is closed.
func (c *Call) inRoom(fn func(*forwarded)) {
	_ = c.f.into.call(func() {
		m, _, _ := c.f.state()
		if f := c.f.into.forwarded[m.Info.Identity]; f != nil && f.from == c.f {
			fn(f)
		}
	})
}

// permitted returns the tracks that a caller may publish.
func permitted(tracks []media.Forwardable, p *livekit.ParticipantPermission) []media.Forwardable {
	return slices.DeleteFunc(slices.Clone(tracks), func(t media.Forwardable) bool {
		return !livekit.MayPublish(p, t.Info().Type, t.Info().Source)
	})
}

func maySpeak(p *livekit.ParticipantPermission) bool {
	return livekit.MayPublish(p, livekit.TrackType_AUDIO, livekit.TrackSource_MICROPHONE)
}

// Press broadcasts a DTMF digit from the caller to the room. code is the RFC 4733 event code.
func (c *Call) Press(code uint32, digit string) {
	c.f.into.post(func() {
		m, _, over := c.f.state()
		if info := m.Info; !over && info.Permission.GetCanPublishData() {
			dtmf := &livekit.DataPacket_SipDtmf{SipDtmf: &livekit.SipDTMF{Code: code, Digit: digit}}
			c.f.into.data.SendFrom(info, c.Sid, &livekit.DataPacket{Value: dtmf})
		}
	})
}

// Attributes returns the caller's current attributes.
func (c *Call) Attributes() map[string]string {
	m, _, _ := c.f.state()
	return m.Info.Attributes
}

// SetAttributes updates the given attributes. An empty value deletes the attribute.
func (c *Call) SetAttributes(changes map[string]string) {
	c.inRoom(func(f *forwarded) {
		_, _ = f.handleCallerRequest(c.f.caller, &livekit.UpdateParticipantRequest{Attributes: changes}) // oversized updates are ignored
	})
}

// Leave removes the caller from the room. Caller.Ended is not called.
func (c *Call) Leave(why livekit.DisconnectReason) {
	c.f.update(func() { c.f.ended, c.f.endReason = true, why })
}

// handleCallerRequest executes a server API request that targets a caller.
func (f *forwarded) handleCallerRequest(c *Caller, request proto.Message) (proto.Message, error) {
	switch q := request.(type) {
	case *livekit.MuteRoomTrackRequest:
		tracks := f.member().Info.Tracks
		i := slices.IndexFunc(tracks, func(t *livekit.TrackInfo) bool { return t.Sid == q.TrackSid })
		if i < 0 {
			return nil, status.Errorf(codes.NotFound, "track does not exist: %q of %q", q.TrackSid, f.info.Identity)
		}
		if !q.Muted && tracks[i].Muted && !f.room.env.RemoteUnmute() {
			return nil, errRemoteUnmute
		}
		f.from.mute(tracks[i].Type, q.Muted)
		if c.Muted != nil {
			_ = c.unit.Do(func() { c.Muted(q.Muted) })
		}
		tracks[i].Muted = q.Muted
		return &livekit.MuteRoomTrackResponse{Track: tracks[i]}, nil
	case *livekit.UpdateParticipantRequest:
		m, _, _ := f.from.state()
		info := proto.CloneOf(m.Info)
		if err := f.room.describe(info, q.Name, q.Metadata, q.Attributes); err != nil {
			return nil, err
		}
		if q.Permission != nil {
			info.Permission = changedPermission(info.Permission, q.Permission)
		}
		if c.Permitted != nil && !maySpeak(m.Info.Permission) && maySpeak(info.Permission) {
			f.from.mute(livekit.TrackType_AUDIO, true)
			_ = c.unit.Do(c.Permitted)
		}
		f.from.update(func() { f.from.member = newMember(info) })
		f.sync()
		return f.member().Info, nil
	case *livekit.MoveParticipantRequest:
		if c.Move != nil {
			_ = c.unit.Do(func() { c.Move(q.DestinationRoom) })
			return new(livekit.MoveParticipantResponse), nil
		}
	}
	if f.info.Kind == livekit.ParticipantInfo_INGRESS {
		return nil, status.Errorf(codes.FailedPrecondition, "participant %q is an ingress, which does not support this method; to change its room, call UpdateIngress", f.info.Identity)
	}
	return nil, status.Errorf(codes.FailedPrecondition, "participant %q is a phone caller; this method is not supported for phone callers", f.info.Identity)
}

// canHear reports whether a caller can hear a track. Phones cannot decrypt end-to-end encrypted tracks.
func (f *forwarded) canHear(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	return t.Type == livekit.TrackType_AUDIO && t.Encryption == livekit.Encryption_NONE &&
		owner.Identity != f.info.Identity
}

func (r *Room) notifyCallers() {
	recorded := r.roster.Totals().Recorders > 0
	for _, f := range r.forwarded {
		if c := f.from.caller; c != nil && c.Hear != nil {
			tracks := r.tracks.Hear(f.info, &f.loudest, f.canHear)
			_ = c.unit.Do(func() { c.Hear(tracks) })
		}
		if c := f.from.caller; c != nil && c.Captured != nil {
			_ = c.unit.Do(func() { c.Captured(recorded, r.transcribed()) })
		}
	}
}
