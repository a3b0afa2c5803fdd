package room

import (
	"cmp"
	"time"

	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// apply handles roster changes: it notifies clients and updates subscriptions and data tracks.
func (r *Room) apply(changes []roster.Change) {
	if len(changes) == 0 {
		return
	}
	r.faults.applying++ // not decremented by a defer, so that guard can tell that a panic interrupted this call
	r.activity.Changes(changes, r.info(), r.env.Now())
	for _, c := range changes {
		r.Sessions.follow(c)
		r.notifyTranscriber(c.Identity())
		r.followViewer(c)
	}
	all, own := r.participantView.Change(changes, r.env.Now())
	r.updates.sendChanges(all, own)
	r.tracks.Follow(changes)
	r.data.Follow(changes)
	r.recorders.notify(changes)
	r.notifyCallers()
	r.updates.sendRoomUpdate(false)
	r.faults.applying--
}

// connected reports whether a local participant is in contact with this node. One without a client always is.
func (r *Room) connected(identity string) bool {
	p := r.local[identity]
	return p == nil || p.session.Socket && p.session.Connected
}

// Introduce implements media.Participant.
func (p *Participant) Introduce(identity string) {
	p.sendUpdates(p.room.participantView.Batched(identity))
}

func Describe(record *meshpb.Room) *livekit.Room {
	s := record.GetSettings()
	return &livekit.Room{
		Sid: record.Sid, Name: record.Name, Metadata: cmp.Or(s.GetMetadata(), s.GetLongMetadata()),
		EmptyTimeout: s.GetEmptyTimeoutS(), DepartureTimeout: s.GetDepartureTimeoutS(),
		MaxParticipants: s.GetMaxParticipants(), EnabledCodecs: media.EnabledCodecs(s),
		CreationTime: record.CreatedMs / 1000, CreationTimeMs: record.CreatedMs,
	}
}

func (r *Room) info() *livekit.Room {
	out := Describe(r.exchange.Record())
	totals := r.roster.Totals()
	out.ActiveRecording = r.transcriber.Recording || totals.Recorders > 0
	out.NumParticipants, out.NumPublishers = uint32(totals.Visible), uint32(totals.Publishers)
	return out
}

// audioFrameTime is the duration of the audio in one packet, as clients send Opus.
const audioFrameTime = 20 * time.Millisecond
