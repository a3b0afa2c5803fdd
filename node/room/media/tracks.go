package media

import (
	"crypto/sha256"
	"errors"
	"log/slog"
	"maps"
	"sync"

	"google.golang.org/protobuf/proto"

	"maille/node/room/disclosure"
	"maille/node/room/exchange"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/room/route"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/audio"
	"maille/relay/fault"
	"maille/relay/link"
	"maille/relay/track"
)

type Node interface {
	exchange.Node
	disclosure.Clock
	Region() string
	// Pull starts receiving a track over the link to a node. It returns nil if there is no link.
	Pull(node, room string, into *track.Track) Upstream
	// Revoke stops sending a track over the link to a node.
	Revoke(node string, id relay.TrackID)
}

type Upstream interface {
	relay.Source
	Done() <-chan struct{}
	Stats() link.StreamStats
	Close()
}

// Participant is a local client that publishes and receives tracks.
type Participant interface {
	// Info returns the participant's info. Call Changed after modifying it.
	Info() *livekit.ParticipantInfo
	// Join returns the client's most recent join or resume request.
	Join() *signal.Join
	Quirks() quirks.Quirk
	Tell(m proto.Message)
	// Introduce sends the client another participant's update now, if it is waiting in a batch.
	Introduce(identity string)
	Answer(request proto.Message, result livekit.RequestResponse_Reason, text string)
	// Changed reports to the room that the participant or its tracks changed.
	Changed()
	// History returns the server API's changes to the session. Record adds to them, and implies Changed.
	History() *roompb.History
	Record(changes ...*roompb.Change)
	// Do runs slow calls in order, outside the loop.
	Do(f func())
}

// Errors returned by Serve. The requesting node then tries another route.
var (
	ErrNotFromHere = errors.New("room: this node cannot serve the track")
	ErrNotServing  = errors.New("room: the requesting node does not serve the room")
)

type Tracks struct {
	// Unit is the room, which owns the goroutines that watch upstreams.
	Unit *fault.Unit
	// Speech configures active speaker detection.
	Speech audio.Thresholds
	// SubscriptionLimits lowers the number of tracks that one client receives, by relay.Kind, unless it is 0.
	SubscriptionLimits [2]uint32

	node     Node
	log      *slog.Logger
	name     string
	roster   *roster.Roster
	exchange *exchange.Exchange
	post     func(f func()) bool // runs a function on the room's loop; returns false if the room has closed
	trailer  []byte              // see Trailer

	syncStreams bool
	codecs      []*livekit.Codec // that clients may publish
	loudest     int              // see Loudest
	voices      *audio.Ranking   // the shortlist
	remote      map[relay.TrackID]*remote
	speaking    map[string]bool // identities of the most recent active speakers
	turns       []turn          // oldest first
	subscribers map[*Subscriber]bool
	interests   interests
	shared      *rtc.Voices
	listeners   int // subscribers that receive shared

	local sync.Map // maps relay.TrackID to a local struct; also read by other goroutines
}

// local is a track published on this node.
type local struct {
	track      *track.Track
	restricted bool // only some participants may subscribe
}

// Codecs lists the codecs that nodes forward. Clients fall back to the first one for video.
var Codecs = describeCodecs(rtc.Codecs())

// EnabledCodecs returns the codecs that may be published in a room.
func EnabledCodecs(s *meshpb.RoomSettings) []*livekit.Codec {
	if len(s.GetEnabledCodecs()) == 0 {
		return Codecs
	}
	return describeCodecs(s.EnabledCodecs)
}

func describeCodecs(mimes []string) (out []*livekit.Codec) {
	for _, mime := range mimes {
		out = append(out, &livekit.Codec{Mime: mime})
	}
	return out
}

func kindOf(info *livekit.TrackInfo) relay.Kind {
	if info.Type == livekit.TrackType_AUDIO {
		return relay.Audio
	}
	return relay.Video
}

func NewTracks(node Node, record *meshpb.Room, members *roster.Roster, x *exchange.Exchange, post func(func()) bool, log *slog.Logger) *Tracks {
	loudest := Loudest(record.Settings)
	return &Tracks{
		node: node, log: log, name: record.Name, roster: members, exchange: x, post: post, trailer: Trailer(record.Sid),
		loudest: loudest, voices: audio.NewRanking(audio.ShortlistSize(loudest)), codecs: EnabledCodecs(record.Settings),
		remote: make(map[relay.TrackID]*remote), subscribers: make(map[*Subscriber]bool),
		interests: make(interests), shared: rtc.NewVoices(),
	}
}

func (t *Tracks) Configure(s *meshpb.RoomSettings) {
	t.setLoudest(Loudest(s))
	t.syncStreams, t.codecs = s.GetSyncStreams(), EnabledCodecs(s)
}

// trailerBytes is long enough that an encrypted frame will not end with the trailer by chance.
const trailerBytes = 16

// Trailer returns the suffix by which clients recognize server-injected silent frames in encrypted tracks
// (JoinResponse.sif_trailer). It is not secret, and is the same on all nodes.
func Trailer(roomSid string) []byte {
	sum := sha256.Sum256([]byte("maille sif trailer\x00" + roomSid))
	return sum[:trailerBytes]
}

// class returns a track's priority for clients that lack the bandwidth to receive every track.
func (t *Tracks) class(publisher string, info *livekit.TrackInfo) allocate.Class {
	switch {
	case info.Source == livekit.TrackSource_SCREEN_SHARE:
		return allocate.Screen
	case interprets(t.roster.Get(publisher)):
		return allocate.Interpreter
	case t.speaking[publisher]:
		return allocate.Speaker
	}
	return allocate.Thumbnail
}

func interprets(m *roster.Member) bool { return m != nil && livekit.Interprets(m.Info) }

// Speaking sets the active speakers, by identity. During silence, the most recent speakers keep their priority.
func (t *Tracks) Speaking(now map[string]bool) {
	if len(now) == 0 || maps.Equal(now, t.speaking) {
		return
	}
	before := t.speaking
	t.speaking = now
	for identity := range before {
		if !now[identity] {
			t.rank(identity)
		}
	}
	for identity := range now {
		if !before[identity] {
			t.rank(identity)
		}
	}
	for s := range t.subscribers {
		s.admitSpeakers()
	}
}

// rank updates the priority class of the subscriptions to a participant's tracks.
func (t *Tracks) rank(identity string) {
	m := t.roster.Get(identity)
	if m == nil {
		return
	}
	for _, info := range m.Info.Tracks {
		for s := range t.subscribers {
			if sub := s.subs[relay.TrackID(info.Sid)]; sub != nil && sub.sub != nil {
				sub.sub.Rank(t.class(identity, sub.info))
			}
		}
	}
}

func (t *Tracks) Follow(changes []roster.Change) {
	has := func(m *roster.Member) bool { return m != nil && len(m.Tracks) > 0 }
	for _, c := range changes {
		if !has(c.Old) && !has(c.New) {
			continue
		}
		c.New = t.roster.Get(c.Identity()) // handling an earlier change may have updated the roster again
		t.noteTurns(c)
		for s := range t.concerned(c) {
			s.follow(c)
		}
		if interprets(c.Old) != interprets(c.New) {
			t.rank(c.Identity())
		}
		t.follow(c)
		t.share(c.Old)
		t.share(c.New)
	}
}

func (t *Tracks) published(sid string) bool {
	m, _ := t.roster.Track(sid)
	return m != nil
}

// Local returns a track published on this node, or nil. It is safe to call from any goroutine.
func (t *Tracks) Local(id relay.TrackID) *track.Track { return t.localOf(id).track }

func (t *Tracks) localOf(id relay.TrackID) local {
	l, _ := t.local.Load(id)
	found, _ := l.(local)
	return found
}

func (t *Tracks) setLocal(id relay.TrackID, l local) {
	if l.track == nil {
		t.local.Delete(id)
	} else {
		t.local.Store(id, l)
	}
}

// Serve returns a track requested by another node. The track is published either on this node or, if this node is a
// regional gateway or is bypassing a broken link, on a third node. It is safe to call from any goroutine. call must run
// the given function on the room's loop.
func (t *Tracks) Serve(node string, id relay.TrackID, call func(func()) error) (out *track.Track, err error) {
	if !t.exchange.Serves(node) {
		return nil, ErrNotServing
	}
	if l := t.localOf(id); l.track != nil && !l.restricted {
		return l.track, nil
	}
	err = call(func() {
		m, info := t.roster.Track(string(id))
		if m == nil || m.Node == node || !t.entitled(node, m, info.Sid) {
			return
		}
		if m.Node == t.node.Self() {
			out = t.Local(id)
			return
		}
		r := t.acquire(m, info, id)
		if r.current.node != "" &&
			route.MayServe(r.origin, r.current.node, t.sameRegion(node), t.sameRegion(r.current.node)) {
			r.served[node] = true
			out = r.track
		}
	})
	if err == nil && out == nil {
		err = ErrNotFromHere
	}
	return out, err
}

// entitled reports whether a track may be sent to a node. This requires a permitted subscriber either on that node or
// on another node that it may relay the track to, meaning one in the same region or one without a direct link to this
// node.
func (t *Tracks) entitled(node string, m *roster.Member, sid string) bool {
	if !m.Restricted() {
		return true
	}
	region := t.node.RegionOf(node)
	for _, viewer := range t.roster.Members() {
		behind := viewer.Node == node || t.node.RegionOf(viewer.Node) == region ||
			viewer.Node != t.node.Self() && !t.node.Linked(viewer.Node)
		if behind && disclosure.AllowsLive(viewer.Info, m, sid) {
			return true
		}
	}
	return false
}

func (t *Tracks) Close() {
	for _, r := range t.remote {
		r.close()
	}
}

type Recordable struct {
	// Owner is the track's publisher. Neither Owner nor Info may be modified.
	Owner *livekit.ParticipantInfo
	Info  *livekit.TrackInfo
	Track *track.Track
	// Simulcast is set if the publisher has declared one encoding for each spatial layer.
	Simulcast bool
	// Backup is the codec that the subscribers of a video have changed to, if any. A recorder that takes it spares the
	// publisher a second encoder. It has its own sid, because its timestamps are unrelated.
	Backup *Recordable
	// Loudest is the ranking that the track competes in, and Layer is the highest audio layer to receive. Only
	// Tracks.Hear sets them.
	Loudest *audio.Ranking
	Layer   uint8
}

// Record returns the tracks that a recorder wants and is permitted to receive, in their primary codec. With
// avoidAV1, a backup codec replaces AV1. Remote tracks are pulled for as long as a sink is attached to them.
func (t *Tracks) Record(
	to disclosure.Recipient, want func(*livekit.ParticipantInfo, *livekit.TrackInfo) bool, avoidAV1 bool,
) (out []Recordable) {
	for _, m := range t.roster.Publishers() {
		for _, info := range m.Info.Tracks {
			allowed := disclosure.Allows(to, disclosure.Item{Kind: disclosure.Media, From: m, Track: info.Sid})
			if m.Mime(info.Sid) == "" || !allowed || !want(m.Info, info) {
				continue
			}
			index := 0
			if avoidAV1 && len(info.Codecs) > 1 && isAV1(info.Codecs[0]) {
				index = 1
			}
			if source := t.codecTrack(m, info, index); source != nil {
				simulcast := isSimulcast(codecOf(info, source.Mime()))
				out = append(out, Recordable{
					Owner: m.Info, Info: info, Track: source, Simulcast: simulcast,
					Backup: t.recordableBackup(m, info, index),
				})
			}
		}
	}
	return out
}

// recordableBackup returns Recordable.Backup for a track that is recorded in an entry of info.Codecs.
func (t *Tracks) recordableBackup(m *roster.Member, info *livekit.TrackInfo, recorded int) *Recordable {
	i := regression(info, func(c *livekit.SimulcastCodecInfo) bool { return !isAV1(c) }) // not every ffmpeg decodes AV1
	if i <= recorded || info.Type != livekit.TrackType_VIDEO {
		return nil
	}
	source := t.codecTrack(m, info, i)
	if source == nil {
		return nil
	}
	own := proto.CloneOf(info)
	own.Sid = string(source.ID())
	return &Recordable{Owner: m.Info, Info: own, Track: source, Simulcast: isSimulcast(info.Codecs[i])}
}

// codecTrack returns the relay track of an entry of info.Codecs.
func (t *Tracks) codecTrack(m *roster.Member, info *livekit.TrackInfo, index int) *track.Track {
	id := idOf(info, index)
	if m.Node == t.node.Self() {
		return t.Local(id)
	}
	return t.acquire(m, info, id).track
}
