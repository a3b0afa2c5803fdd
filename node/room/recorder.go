package room

import (
	"slices"

	"maille/node/room/disclosure"
	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/node/room/sid"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay/fault"
)

// Recorder consumes tracks on this node. Participants can see that the room is being recorded, but the recorder itself
// is hidden.
type Recorder struct {
	// Identity is unique in the room.
	Identity string
	// Want reports whether a track should be recorded. It is called on the room's loop.
	Want func(*livekit.ParticipantInfo, *livekit.TrackInfo) bool
	// AvoidAV1 asks the publishers of AV1 for their backup codec.
	AvoidAV1 bool
	// Changed receives the current tracks and participants, initially and whenever they may have changed. Ended is
	// called when the room closes on this node, or after a panic in a callback. Both run on the room's loop, and must not block or modify their
	// arguments.
	Changed func(tracks []media.Recordable, participants []*livekit.ParticipantInfo)
	Ended   func()
	// Lost, if set, precedes Changed when a participant disappears without having left. They may go on at a node that
	// this one cannot reach.
	Lost func(identity string)

	member *roster.Member
	unit   *fault.Unit // runs the callbacks
}

// AddRecorder adds a recorder to the room until leave is called. A recorder does not keep the room open.
func (r *Room) AddRecorder(rec Recorder) (leave func(), err error) {
	now := r.env.Now()
	rec.unit = r.env.Faults().Unit(fault.Recording, r.faults.noteFault, "room", r.name, "identity", rec.Identity)
	rec.member = &roster.Member{Node: r.env.Self(), Member: &roompb.Member{
		Hidden: true, JoinedNs: now.UnixNano(), Version: roster.NextVersion(0, now, now),
		Info: &livekit.ParticipantInfo{
			Sid: sid.New(sid.Participant), Identity: rec.Identity, Name: rec.Identity, State: livekit.ParticipantInfo_ACTIVE,
			JoinedAt: now.Unix(), JoinedAtMs: now.UnixMilli(), Region: r.env.Region(), Kind: livekit.ParticipantInfo_EGRESS,
			Permission: &livekit.ParticipantPermission{CanSubscribe: true, Hidden: true, Recorder: true},
		},
	}}
	err = r.call(func() {
		r.recorders.byIdentity[rec.Identity] = &rec
		r.reportMember(rec.member)
	})
	return func() { _ = r.call(func() { r.recorders.remove(&rec) }) }, err
}

// recorders holds the recorders on this node.
type recorders struct {
	room *Room

	byIdentity map[string]*Recorder // by identity
}

func (rs *recorders) remove(rec *Recorder) {
	if rs.byIdentity[rec.Identity] == rec {
		delete(rs.byIdentity, rec.Identity)
		rs.room.reportGone(rec.Identity, livekit.DisconnectReason_CLIENT_INITIATED)
	}
}

func (rs *recorders) notify(changes []roster.Change) {
	for _, rec := range rs.byIdentity {
		for _, c := range changes {
			if rec.Lost != nil && rs.lost(c) {
				_ = rec.unit.Do(func() { rec.Lost(c.Identity()) })
			}
		}
		to := disclosure.Recipient{Info: rec.member.Info, Capture: true}
		people := slices.DeleteFunc(rs.presentFor(to), func(p *livekit.ParticipantInfo) bool {
			return p.Kind != livekit.ParticipantInfo_STANDARD && p.Kind != livekit.ParticipantInfo_SIP
		})
		_ = rec.unit.Do(func() { rec.Changed(rs.room.tracks.Record(to, rec.Want, rec.AvoidAV1), people) })
	}
}

// lost reports whether a change removes a session that may continue on another node. A client that resumes elsewhere
// closes its transport, which ends the session here with STATE_MISMATCH unless that node's report arrives first.
func (rs *recorders) lost(c roster.Change) bool {
	if c.New != nil {
		return false
	}
	t := rs.room.roster.Tombstone(c.Old.Info.Sid)
	return !t.GetEnded() || t.Reason == livekit.DisconnectReason_STATE_MISMATCH
}

// presentFor returns the participants that a recipient may know of.
func (rs *recorders) presentFor(to disclosure.Recipient) (out []*livekit.ParticipantInfo) {
	for _, m := range rs.room.roster.Members() {
		if disclosure.Allows(to, disclosure.Item{Kind: disclosure.Presence, From: m}) {
			out = append(out, m.Info)
		}
	}
	return out
}
