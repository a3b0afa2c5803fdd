package room

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/clientview"
	"maille/node/room/liveness"
	"maille/node/room/media"
	"maille/node/room/quirks"
	"maille/node/room/rating"
	"maille/node/room/roster"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// apply handles roster changes: it notifies clients and updates subscriptions and data tracks.
func (r *Room) apply(changes []roster.Change) {
	if len(changes) == 0 {
		return
	}
	r.applying++ // not decremented by a defer, so that guard can tell that a panic interrupted this call
	r.activity.Changes(changes, r.info(), r.env.Now())
	for _, c := range changes {
		r.Sessions.follow(c)
		r.notifyTranscriber(c.Identity())
	}
	all, own := r.participantView.Change(changes, r.env.Now())
	r.sendChanges(all, own)
	r.tracks.Follow(changes)
	r.data.Follow(changes)
	r.notifyRecorders()
	r.notifyCallers()
	r.sendRoomUpdate(false)
	r.applying--
}

// connected reports whether a local participant is in contact with this node. One without a client always is.
func (r *Room) connected(identity string) bool {
	p := r.local[identity]
	return p == nil || p.session.Socket && p.session.Connected
}

func (r *Room) sendUpdates(list []clientview.Update) { r.writeUpdates(list, signal.WriteAll) }

func (r *Room) sendBatch() {
	if batch := r.participantView.Due(r.env.Now()); r.participantView.Crowded() {
		r.writeUpdates(batch, signal.WriteStaggered)
	} else {
		r.sendUpdates(batch)
	}
}

func (r *Room) writeUpdates(list []clientview.Update, write func(*livekit.SignalResponse, []signal.Conn)) {
	if len(list) == 0 {
		return
	}
	groups := make(map[clientview.Viewer][]signal.Conn)
	for _, p := range r.local {
		switch {
		case p.conn == nil:
		case !p.quietUntil.IsZero() || !clientview.Shared(list, p.viewer()):
			p.sendUpdates(list)
		default:
			groups[p.group()] = append(groups[p.group()], p.conn)
		}
	}
	for group, conns := range groups {
		for _, m := range clientview.Messages(list, group) {
			write(m, conns)
		}
	}
}

// group returns the viewer that stands for all clients with the same list.
func (p *Participant) group() clientview.Viewer {
	return clientview.Viewer{Short: p.shortRoster, Audience: p.audience}
}

func (p *Participant) viewer() clientview.Viewer {
	v := p.group()
	v.Identity, v.KnowsSids = p.identity, p.quirks.Has(quirks.KnowsSids)
	return v
}

func (p *Participant) sendUpdates(list []clientview.Update) {
	if !p.quietUntil.IsZero() {
		list = slices.DeleteFunc(slices.Clone(list), func(u clientview.Update) bool { return u.Identity() != p.identity })
	}
	for _, m := range clientview.Messages(list, p.viewer()) {
		p.write(m)
	}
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

// sendRoomUpdate sends clients the room info if the recording state or the metadata has changed. Other changes trigger
// an update only if all is true.
func (r *Room) sendRoomUpdate(all bool) {
	now := r.info()
	write := signal.WriteAll
	if now.ActiveRecording == r.lastInfo.ActiveRecording && now.Metadata == r.lastInfo.Metadata {
		if !all || proto.Equal(now, r.lastInfo) {
			return
		}
		write = signal.WriteStaggered
	}
	r.lastInfo = now
	var to []signal.Conn
	for _, p := range r.local {
		if p.conn != nil {
			to = append(to, p.conn)
		}
	}
	write(livekit.Respond(&livekit.RoomUpdate{Room: now}), to)
}

// audioFrameTime is the duration of the audio in one packet, as clients send Opus.
const audioFrameTime = 20 * time.Millisecond

func (r *Room) measureLevels() {
	var levels []*livekit.SpeakerInfo
	packets := int(levelInterval(r.env.Audio()) / audioFrameTime)
	add := func(m *localMember, level float32) {
		if level > 0 {
			levels = append(levels, &livekit.SpeakerInfo{Sid: m.info.Sid, Level: level, Active: true})
		}
	}
	for _, p := range r.local {
		level := p.publisher.Level(packets)
		if r.env.Now().Before(p.loudUntil) {
			level = simulatedLevel
		}
		add(&p.localMember, level)
	}
	for _, f := range r.forwarded {
		add(&f.localMember, f.publisher.Level(packets))
	}
	if len(levels) == 0 && !r.hadSpeakers && len(r.speaking) == 0 {
		for _, p := range r.local {
			p.sendSpeakers() // a client that has resumed may still show a speaker
		}
		return
	}
	own := &roompb.Levels{Levels: levels}
	if len(levels) > 0 || r.hadSpeakers {
		r.exchange.TellActive(own)
	}
	r.hadSpeakers = len(levels) > 0
	r.receiveLevels(r.env.Self(), own)
}

func (r *Room) receiveLevels(node string, l *roompb.Levels) {
	now := r.env.Now()
	r.speakers.Update(node, l, now)
	r.speaking = r.speakers.Now(now)
	identities := make(map[string]bool)
	for sid := range r.speaking {
		if m := r.roster.BySid(sid); m != nil {
			identities[m.Info.Identity] = true
		}
	}
	r.tracks.Speaking(identities)
	for _, p := range r.local {
		p.sendSpeakers()
	}
}

// sendSpeakers sends a client the active speakers, limited to itself and the participants whose audio it receives.
func (p *Participant) sendSpeakers() {
	if p.conn == nil || p.takeover != nil {
		return // sent later, when the client resumes or its takeover completes
	}
	now := p.room.speaking
	if p.clientView.NeedsSilent() {
		now = maps.Clone(now)
		for _, info := range append(p.room.participantView.List(p.viewer()), p.info) {
			if now[info.Sid] == nil && !info.GetPermission().GetHidden() {
				now[info.Sid] = &livekit.SpeakerInfo{Sid: info.Sid}
			}
		}
	}
	var heard []*livekit.SpeakerInfo
	for sid, s := range now {
		if m := p.room.roster.BySid(sid); m != nil && p.subscriber.Hears(m) {
			heard = append(heard, s)
		}
	}
	// The page only shows who speaks. In a crowd, levels would be most of its signalling.
	levels := !p.quirks.Has(quirks.PageExtensions) || !p.room.participantView.Crowded()
	if m := p.clientView.Speakers(heard, levels); m != nil {
		p.Tell(m)
	}
}

func (r *Room) rateConnections() {
	own := &roompb.Qualities{Health: r.sampleConnections()}
	inOrder := slices.SortedFunc(maps.Values(r.local), func(a, b *Participant) int { return cmp.Compare(a.joinedNS, b.joinedNS) })
	for _, p := range inOrder {
		if p.info.Permission.Hidden || !p.session.Active {
			continue
		}
		quality, score := p.stats().Quality()
		info := &livekit.ConnectionQualityInfo{ParticipantSid: p.info.Sid, Quality: quality, Score: score}
		p.tellOwnQuality(info)
		// Nobody watches the audience's bars.
		if r.participantView.Lists(clientview.Viewer{Audience: true}, p.identity) {
			own.Qualities = append(own.Qualities, info)
		}
	}
	if !r.Standby() {
		r.exchange.TellActive(own)
	}
	r.receiveQualities(r.env.Self(), own)
}

func (p *Participant) stats() rating.Stats {
	s := rating.Stats{Disconnected: !p.session.Connected || p.session.State == liveness.Failing}
	p.publisher.AddStats(&s)
	p.subscriber.AddStats(&s)
	// The loss in receiver reports would include the packets that never reached this node.
	if loss := p.observation.downLoss; loss.Part > 0 {
		s.AddStream(uint64(max(loss.Total-loss.Part, 0)), uint64(loss.Part))
	}
	return s
}
