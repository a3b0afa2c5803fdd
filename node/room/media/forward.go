package media

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/room/sid"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

// Forwardable is a publication that can be forwarded into another room on this node.
type Forwardable struct {
	info   *livekit.TrackInfo
	codecs []*track.Track // one for each entry of info.Codecs
	local  bool           // no source room mutes the track
}

func (p *Publisher) Forwardable() (out []Forwardable) {
	for _, pub := range p.inOrder() {
		f := Forwardable{info: proto.CloneOf(pub.info)}
		for _, v := range pub.variants {
			f.codecs = append(f.codecs, v.track)
		}
		out = append(out, f)
	}
	return out
}

// Local wraps a track produced by this process as a publication. req describes it as a client would: name, source,
// dimensions and simulcast layers. The track determines the type and the codec.
func Local(t *track.Track, req *livekit.AddTrackRequest) Forwardable {
	req = proto.CloneOf(req)
	req.Type, req.DisableRed = livekit.TrackType_AUDIO, true
	if t.Kind() == relay.Video {
		req.Type = livekit.TrackType_VIDEO
	}
	req.SimulcastCodecs = []*livekit.SimulcastCodec{{Codec: t.Mime()}}
	return Forwardable{local: true, codecs: []*track.Track{t}, info: newTrackInfo(string(t.ID()), req, Codecs)}
}

// Microphone wraps an Opus track produced by this process as a microphone publication.
func Microphone(t *track.Track) Forwardable {
	return Local(t, &livekit.AddTrackRequest{Source: livekit.TrackSource_MICROPHONE})
}

// WithMute returns a copy of f with the given mute state.
func (f Forwardable) WithMute(muted bool) Forwardable {
	f.info = proto.CloneOf(f.info)
	f.info.Muted = muted
	return f
}

// Info describes the track. It must not be modified.
func (f Forwardable) Info() *livekit.TrackInfo { return f.info }

// Forward replaces the published tracks of a forwarded participant with the given list.
func (p *Publisher) Forward(list []Forwardable, s *livekit.SubscriptionPermission) {
	now := make(map[string]*publication) // keyed by the track's sid in the source room
	for _, f := range list {
		if f.local && f.info.Type == livekit.TrackType_VIDEO {
			f.codecs[0].Mute(f.info.Muted)
		}
		pub := p.forwarded[f.info.Sid]
		if pub == nil || len(pub.variants) != len(f.codecs) {
			pub = p.forward(f)
		} else {
			copyInfo(pub, f.info)
		}
		pub.blocked = f.local
		pub.silence(f.info.Muted)
		now[f.info.Sid] = pub
	}
	for from, pub := range p.forwarded {
		if now[from] != pub {
			p.endForwarded(pub)
		}
	}
	p.forwarded = now
	if s = translateSids(s, now); !proto.Equal(s, p.Permission) {
		p.Permit(s)
	}
}

// copyInfo copies the track info from the source room. It keeps the local sid, which links use to identify the track.
func copyInfo(pub *publication, info *livekit.TrackInfo) {
	own := pub.info.Sid
	pub.info = proto.CloneOf(info)
	pub.info.Sid = own
	for i, v := range pub.variants {
		v.info = pub.info.Codecs[i]
	}
}

func (p *Publisher) forward(f Forwardable) *publication {
	pub := &publication{info: &livekit.TrackInfo{Sid: sid.Track(f.info.Type, f.info.Source)}}
	copyInfo(pub, f.info)
	for i, from := range f.codecs {
		b := &bridge{from: from, into: track.New(idOf(pub.info, i), from.Kind(), from.Mime())}
		b.into.SetMonitor(from.Monitor())
		pub.variants = append(pub.variants, &variant{info: pub.info.Codecs[i], track: b.into, bridge: b})
	}
	p.publish(pub) // must happen before the first packet, to install the audio classifier
	for i, v := range pub.variants {
		if i > 0 {
			p.tracks.setLocal(v.track.ID(), local{v.track, p.restricted()})
		}
		v.bridge.open()
	}
	return pub
}

func (p *Publisher) endForwarded(pub *publication) {
	for _, v := range pub.variants {
		v.bridge.tap.Detach()
	}
	p.retract(pub)
	pub.variants[0].track.Close()
}

// translateSids maps the track sids in s to their sids in this room. Participant sids are left as they are, and refer
// to the source room. Data tracks have the same sid in both rooms.
func translateSids(s *livekit.SubscriptionPermission, tracks map[string]*publication) *livekit.SubscriptionPermission {
	s = proto.CloneOf(s)
	for _, t := range s.GetTrackPermissions() {
		var sids []string
		for _, old := range t.TrackSids {
			if pub := tracks[old]; pub != nil {
				sids = append(sids, pub.info.Sid)
			} else if strings.HasPrefix(old, sid.DataTrack) {
				sids = append(sids, old)
			}
		}
		t.TrackSids = sids
	}
	return s
}

// bridge is a Sink of a track in the source room, and the Source of the corresponding track in this room.
type bridge struct {
	from, into *track.Track
	tap        *track.Tap
}

func (b *bridge) open() {
	want := relay.NoLayers // request no video until the track has a subscriber
	if b.from.Kind() == relay.Audio {
		want = relay.UpTo(0, audio.Silent)
	}
	b.tap = b.from.Attach(b, want)
	for encoding := range uint8(relay.MaxSpatial) {
		if c, ok := b.from.LastClock(encoding); ok {
			b.into.Clock(c)
		}
	}
	b.into.SetSource(b)
}

// Push implements relay.Sink. Audio packets are copied, because each room ranks audio independently.
func (b *bridge) Push(p *relay.Packet) {
	if b.from.Kind() == relay.Video {
		p.Retain()
		b.into.Push(p)
		return
	}
	own := relay.NewPacketOfSize(len(p.Payload) + len(p.CaptureTime))
	own.Seq, own.Timestamp, own.SSRC, own.PayloadType, own.Marker = p.Seq, p.Timestamp, p.SSRC, p.PayloadType, p.Marker
	own.Level, own.Voice, own.HasLevel, own.Arrived = p.Level, p.Voice, p.HasLevel, p.Arrived
	own.FrameStart, own.Keyframe, own.SwitchPoint = p.FrameStart, p.Keyframe, p.SwitchPoint
	n := copy(own.Buffer(), p.Payload)
	own.Payload = own.Buffer()[:n]
	if c := copy(own.Buffer()[n:], p.CaptureTime); c > 0 && c == len(p.CaptureTime) {
		own.CaptureTime = own.Buffer()[n : n+c]
	}
	b.into.Push(own)
}

func (b *bridge) Clock(c relay.Clock) { b.into.Clock(c) }

// Close does nothing, because the source room reports separately which tracks have ended.
func (b *bridge) Close() {}

// Demand implements relay.Source. Audio is always received in full, so that its level can be measured.
func (b *bridge) Demand(want relay.LayerSet) {
	if b.from.Kind() == relay.Video {
		b.tap.Want(want)
	}
}

func (b *bridge) Keyframe(spatial uint8) { b.tap.Keyframe(spatial) }

func (b *bridge) Resend(encoding uint8, seqs []uint16) {
	var missing []uint16
	for _, seq := range seqs {
		if p := b.from.Lookup(encoding, seq); p != nil {
			b.Push(p)
			p.Release()
		} else {
			missing = append(missing, seq)
		}
	}
	b.from.Resend(encoding, missing)
}
