package room

import (
	"maps"

	"maille/node/room/clientview"
	"maille/node/room/quirks"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// activeSpeakers merges the audio levels of all nodes.
type activeSpeakers struct {
	room *Room

	ranking     *clientview.Speakers
	speaking    map[string]*livekit.SpeakerInfo // active speakers on all nodes, by participant sid
	hadSpeakers bool                            // the last report to other nodes listed active speakers
}

func (as *activeSpeakers) measureLevels() {
	r := as.room
	var levels []*livekit.SpeakerInfo
	packets := int(levelInterval(r.env.Audio()) / audioFrameTime)
	add := func(m *localMember, level float32) {
		if level > 0 {
			levels = append(levels, &livekit.SpeakerInfo{Sid: m.info.Sid, Level: level, Active: true})
		}
	}
	for _, p := range r.local {
		level := p.publisher.Level(packets)
		if r.env.Now().Before(p.simulation.loudUntil) {
			level = simulatedLevel
		}
		add(&p.localMember, level)
	}
	for _, f := range r.forwarded {
		add(&f.localMember, f.publisher.Level(packets))
	}
	if len(levels) == 0 && !as.hadSpeakers && len(as.speaking) == 0 {
		for _, p := range r.local {
			p.sendSpeakers() // a client that has resumed may still show a speaker
		}
		return
	}
	own := &roompb.Levels{Levels: levels}
	if len(levels) > 0 || as.hadSpeakers {
		r.exchange.TellActive(own)
	}
	as.hadSpeakers = len(levels) > 0
	as.receiveLevels(r.env.Self(), own)
}

func (as *activeSpeakers) receiveLevels(node string, l *roompb.Levels) {
	r := as.room
	now := r.env.Now()
	as.ranking.Update(node, l, now)
	as.speaking = as.ranking.Now(now)
	identities := make(map[string]bool)
	for sid := range as.speaking {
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
	now := p.room.speakers.speaking
	if p.clientView.NeedsSilent() {
		now = maps.Clone(now)
		for _, info := range append(p.room.participantView.List(p.list.viewer()), p.info) {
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
