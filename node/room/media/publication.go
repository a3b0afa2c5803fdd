package media

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/rating"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

type publication struct {
	info     *livekit.TrackInfo
	cid      string
	order    int        // position in the participant's publishing order
	variants []*variant // one for each entry of info.Codecs; empty until the m-line is negotiated
	// meter measures the audio level for active speaker detection, and voice ranks the track by loudness. Both are
	// nil for video. voice is also nil for audio that is always forwarded.
	meter *audio.Meter
	voice *audio.Voice
	// qualityUpdate is the latest dynacast update for the publisher. repeats is how many more times it will be resent.
	qualityUpdate  proto.Message
	repeats        int
	probing        int             // remaining intervals during which all layers stay enabled
	lowestOnly     bool            // see overload.Shed.LimitsPublishers
	resumed        bool            // taken over from another node
	known          bool            // the client has registered the track; see TellKnown
	qualitySent    bool            // a dynacast update has been sent; see sendQualityUpdate
	publishedAt    time.Time       // when it was published
	firstPacketAt  time.Time       // when the first packet was observed
	subscribedSent bool            // the publisher was notified of its first subscriber
	counters       rating.Counters // values at the last quality rating
	blocked        bool            // muted remotely, so not even agents and recorders receive its audio
	mutedAt        time.Time       // when the client was last asked to apply a remote mute
	muteUnsure     bool            // a mute request may have been lost; see RecoverUnmutes
}

// variant is one codec of a publication. Its relay track exists from the start and is available to all nodes. Clients
// send a backup codec (any codec but the first) only while that codec has subscribers.
type variant struct {
	info  *livekit.SimulcastCodecInfo
	track *track.Track
	into  *rtc.BackupCodec // nil for the primary codec
	want  relay.LayerSet
	gate  *audio.Gate // passes or drops audio packets; nil for video
	// bridge feeds a forwarded track with packets from its source room. It is nil for tracks published by this room's
	// clients.
	bridge *bridge
}

// backupID returns the relay track ID of a backup codec. The primary codec uses the publication's sid.
func backupID(sid, mime string) relay.TrackID {
	return relay.TrackID(sid + ":" + shortCodec(mime))
}

func idOf(info *livekit.TrackInfo, i int) relay.TrackID {
	if i == 0 {
		return relay.TrackID(info.Sid)
	}
	return backupID(info.Sid, info.Codecs[i].MimeType)
}

func sidOf(id relay.TrackID) relay.TrackID {
	sid, _, _ := strings.Cut(string(id), ":")
	return relay.TrackID(sid)
}

func (pub *publication) variant(id relay.TrackID) *variant {
	if i := slices.IndexFunc(pub.variants, func(v *variant) bool { return v.track.ID() == id }); i >= 0 {
		return pub.variants[i]
	}
	return nil
}

// QualityInterval is how often RepeatQualities should be called.
const QualityInterval = 5 * time.Second

// qualityRepeats is how many times a quality update is resent. A busy client may take longer than expected to register
// its track, and ignores updates until then.
const qualityRepeats = 2

// probingIntervals is the number of intervals during which a new video track is sent with all layers, whether or not
// they have subscribers. A browser probes its uplink when it starts sending, up to twice the bitrate of its active
// layers. After that, its estimate grows by only 8% per second. If only the low layers were enabled at first, as
// adaptive stream requests, reaching the highest layer would take half a minute.
const probingIntervals = 2

func (pub *publication) negotiated(t rtc.Published) {
	first := pub.info.Codecs[0]
	if first.MimeType != t.Mime && pub.info.Type == livekit.TrackType_VIDEO {
		first.VideoLayerMode = layerMode(t.Mime)
		if t.Encodings > 1 {
			first.VideoLayerMode = livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM
		}
	}
	first.MimeType, first.Mid = t.Mime, t.Mid
	if t.SdpCid != t.Cid {
		first.SdpCid = t.SdpCid
	}
	pub.variants = []*variant{{info: first, track: t.Track}}
	setLegacyFields(pub.info)
}

// silence drops the packets that clients keep sending while they are muted.
func (pub *publication) silence(muted bool) {
	for _, v := range pub.variants {
		v.silence(muted)
		if v.gate != nil {
			v.track.Mute(muted && pub.blocked)
		}
	}
}

func (v *variant) silence(muted bool) {
	switch {
	case v.gate != nil:
		v.gate.Mute(muted)
	case v.bridge == nil: // forwarded tracks are muted by the source room
		v.track.Mute(muted)
	}
}

// demand returns the dynacast update that describes the current subscriptions.
func (pub *publication) demand() proto.Message {
	if pub.info.Type == livekit.TrackType_AUDIO {
		return pub.subscribedAudioCodecs()
	}
	return pub.subscribedQualities()
}

// subscribedQualities returns the qualities that have subscribers, for each codec. Clients send a backup codec only in
// the enabled qualities.
func (pub *publication) subscribedQualities() *livekit.SubscribedQualityUpdate {
	out := &livekit.SubscribedQualityUpdate{TrackSid: pub.info.Sid}
	for i, v := range pub.variants {
		want := v.want
		if i == 0 && pub.probing > 0 {
			want = relay.UpTo(relay.MaxSpatial-1, 0)
		}
		if pub.lowestOnly && want != relay.NoLayers {
			want = relay.Spatial(0)
		}
		out.SubscribedCodecs = append(out.SubscribedCodecs, &livekit.SubscribedCodec{
			Codec: shortCodec(v.info.MimeType), Qualities: qualities(len(v.info.Layers), want),
		})
	}
	out.SubscribedQualities = out.SubscribedCodecs[0].Qualities
	return out
}

// qualities returns which of LOW, MEDIUM and HIGH have subscribers. Enabling a layer also enables the layers below it.
// Clients treat an encoding without a rid as LOW, so for a single layer all three are switched together.
func qualities(layers int, want relay.LayerSet) (out []*livekit.SubscribedQuality) {
	top := -1
	for s := range relay.MaxSpatial {
		if want.HasSpatial(uint8(s)) {
			top = s
		}
	}
	for i, quality := range []livekit.VideoQuality{livekit.VideoQuality_LOW, livekit.VideoQuality_MEDIUM, livekit.VideoQuality_HIGH} {
		out = append(out, &livekit.SubscribedQuality{Quality: quality, Enabled: i <= top || layers <= 1 && top >= 0})
	}
	return out
}

// Demanded tells the publisher which layers and codecs of a track have subscribers (dynacast). An audio track with a
// single codec has nothing to switch.
func (p *Publisher) Demanded(id relay.TrackID, want relay.LayerSet) {
	pub := p.published[sidOf(id)]
	if pub == nil || pub.info.Type == livekit.TrackType_AUDIO && len(pub.variants) == 1 {
		return
	}
	if v := pub.variant(id); v != nil {
		v.want = want
	}
	now := pub.demand()
	if proto.Equal(now, pub.qualityUpdate) {
		return
	}
	if pub.qualityUpdate == nil {
		pub.repeats = qualityRepeats
	}
	pub.qualityUpdate = now
	p.sendQualityUpdate(pub)
}

// FollowShedding limits the layers that the client publishes while the node is severely overloaded. It must be called
// periodically.
func (p *Publisher) FollowShedding() {
	for sid, pub := range p.published {
		if limited := p.peer.ShedLevel().LimitsPublishers(); limited != pub.lowestOnly {
			pub.lowestOnly = limited
			p.Demanded(sid, pub.variants[0].want)
		}
	}
}

// sendQualityUpdate sends the latest dynacast update and reports whether it did so. By default, a client sends all
// layers of the primary codec and no backup codecs, so the first update is sent only once a different state is needed.
func (p *Publisher) sendQualityUpdate(pub *publication) bool {
	backup := slices.ContainsFunc(pub.variants[1:], func(v *variant) bool { return v.want != 0 })
	if !pub.known || pub.qualityUpdate == nil || !pub.qualitySent && pub.probing > 0 && !backup && !pub.lowestOnly {
		return false
	}
	// After a takeover, the other nodes need a round trip to request the track. Stopping the encoder for that time would
	// prolong the freeze. RepeatQualities sends the update later.
	if pub.resumed && !backup && pub.variants[0].want == relay.NoLayers && !p.probeAt.IsZero() {
		return false
	}
	pub.qualitySent = true
	p.p.Tell(pub.qualityUpdate)
	return true
}

func (p *Publisher) RepeatQualities() {
	for _, pub := range p.published {
		if pub.probing > 0 {
			pub.probing--
			if now := pub.demand(); pub.qualityUpdate != nil && !proto.Equal(now, pub.qualityUpdate) {
				pub.qualityUpdate, pub.repeats = now, qualityRepeats
			}
		}
		if pub.repeats > 0 && p.sendQualityUpdate(pub) {
			pub.repeats--
		}
	}
}

func (p *Publisher) Resumed() {
	for _, pub := range p.published {
		p.doubtMute(pub)
		if pub.known && pub.qualityUpdate != nil {
			p.p.Tell(pub.qualityUpdate)
		}
	}
}

// Level returns the participant's audio level. packets is the number of packets that a continuous stream would have
// sent since the last call.
func (p *Publisher) Level(packets int) (loudest float32) {
	for _, pub := range p.published {
		if pub.meter == nil || pub.info.Muted {
			continue
		}
		if level, speaks := pub.meter.Evaluate(packets); speaks {
			loudest = max(loudest, level)
		}
	}
	return loudest
}

func (p *Publisher) AddStats(to *rating.Stats) {
	for _, pub := range p.published {
		if pub.info.Muted {
			continue
		}
		var packets, lost uint64
		for _, e := range pub.variants[0].track.Stats().Encodings {
			packets, lost = packets+e.Packets, lost+e.Lost
		}
		to.AddStream(pub.counters.Since(packets, lost))
	}
}

// Published is a track published by a local client, and the peer connection that carries it.
type Published struct {
	Track *track.Track
	Peer  *rtc.Peer
}

func (p *Publisher) Published() (out []Published) {
	for _, pub := range p.published {
		out = append(out, Published{pub.variants[0].track, p.peer})
	}
	return out
}
