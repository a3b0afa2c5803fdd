// Package media connects the audio and video tracks of a room on one node.
//
// A Publisher has the tracks that one participant publishes, a Subscriber those that it receives,
// and Tracks those of other nodes. This node takes each of these once, from the node that package
// route chooses, for all its clients and for other nodes. Packets flow between relay tracks, peer
// connections and links, not through this package. All functions belong to the room's loop, except
// those that say otherwise.
package media

import (
	"crypto/sha256"
	"errors"
	"log/slog"
	"maps"
	"sync"

	"google.golang.org/protobuf/proto"

	"maille/node/room/exchange"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/room/route"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/audio"
	"maille/relay/track"
)

type Node interface {
	exchange.Node
	Region() string
	// Pull makes the link to a node the source of a track; nil if there is no link.
	Pull(node, room string, into *track.Track) Upstream
	// Revoke ends a track that a link carries to a node.
	Revoke(node string, id relay.TrackID)
}

type Upstream interface {
	relay.Source
	Done() <-chan struct{}
	Close()
}

// Participant is a client of this node that publishes and receives tracks.
type Participant interface {
	// Info describes the participant. Call Changed after a change to it.
	Info() *livekit.ParticipantInfo
	// Join is the client's last join or resume request.
	Join() *signal.Join
	Quirks() quirks.Quirk
	Tell(m proto.Message)
	Answer(request proto.Message, result livekit.RequestResponse_Reason, text string)
	// Changed reports to the room that the participant or its tracks changed.
	Changed()
	// Do runs slow calls in order, outside the loop.
	Do(f func())
}

// Errors of Serve; the other node tries another route.
var (
	ErrNotFromHere = errors.New("room: this node has the track from elsewhere")
	ErrNotServing  = errors.New("room: the node that asks does not serve the room")
)

type Tracks struct {
	node     Node
	log      *slog.Logger
	name     string
	roster   *roster.Roster
	exchange *exchange.Exchange
	post     func(f func()) bool // runs a function in the room's loop; false if the room ended
	trailer  []byte              // see Trailer

	syncStreams bool
	voices      *audio.Ranking
	remote      map[relay.TrackID]*remote
	speaking    map[string]bool // identities of the last active speakers
	subscribers map[*Subscriber]bool

	local sync.Map // local by relay.TrackID, also for other goroutines
}

// local is a track published on this node.
type local struct {
	track      *track.Track
	restricted bool // not everyone may subscribe to it
}

// Codecs lists the codecs that nodes forward. Clients fall back to the first one for video.
var Codecs = func() (out []*livekit.Codec) {
	for _, mime := range rtc.Codecs() {
		out = append(out, &livekit.Codec{Mime: mime})
	}
	return out
}()

func kindOf(info *livekit.TrackInfo) relay.Kind {
	if info.Type == livekit.TrackType_AUDIO {
		return relay.Audio
	}
	return relay.Video
}

func NewTracks(node Node, record *meshpb.Room, members *roster.Roster, x *exchange.Exchange, post func(func()) bool, log *slog.Logger) *Tracks {
	return &Tracks{
		node: node, log: log, name: record.Name, roster: members, exchange: x, post: post, trailer: Trailer(record.Sid),
		voices: audio.NewRanking(Loudest(record.Settings)),
		remote: make(map[relay.TrackID]*remote), subscribers: make(map[*Subscriber]bool),
	}
}

func (t *Tracks) Configure(s *meshpb.RoomSettings) {
	t.voices.SetLimit(Loudest(s))
	t.syncStreams = s.GetSyncStreams()
}

// Loudest returns how many microphones pass at one time, 0 for all. Of all that a node receives
// only the loudest pass; the packets of the others are in a layer for which only recorders and
// agents ask. So each node relays its loudest, and clients hear the loudest of all nodes.
func Loudest(s *meshpb.RoomSettings) int {
	if s == nil || s.Loudest == nil {
		return audio.Default
	}
	return int(min(*s.Loudest, audio.MaxLoudest))
}

// voiceOf ranks a microphone. It returns nil for what always passes: video, and audio of a shared screen.
func (t *Tracks) voiceOf(info *livekit.TrackInfo, identity string, remote bool) *audio.Voice {
	if info.Type != livekit.TrackType_AUDIO || info.Source == livekit.TrackSource_SCREEN_SHARE_AUDIO {
		return nil
	}
	return t.voices.Add(identity, remote)
}

// trailerBytes is long enough that no encrypted frame ends so by chance.
const trailerBytes = 16

// Trailer returns the last bytes of silent frames in encrypted tracks, by which clients recognize them
// (JoinResponse.sif_trailer). It is no secret, and the same on all nodes.
func Trailer(roomSid string) []byte {
	sum := sha256.Sum256([]byte("maille sif trailer\x00" + roomSid))
	return sum[:trailerBytes]
}

// class is the priority of a track for clients without the bandwidth for all.
func (t *Tracks) class(publisher string, info *livekit.TrackInfo) allocate.Class {
	switch {
	case info.Source == livekit.TrackSource_SCREEN_SHARE:
		return allocate.Screen
	case t.speaking[publisher]:
		return allocate.Speaker
	}
	return allocate.Thumbnail
}

// Speaking sets the active speakers, by identity. In a pause the last ones keep their priority.
func (t *Tracks) Speaking(now map[string]bool) {
	if len(now) == 0 || maps.Equal(now, t.speaking) {
		return
	}
	before := t.speaking
	t.speaking = now
	for s := range t.subscribers {
		for _, sub := range s.subs {
			if now[sub.publisher] != before[sub.publisher] && sub.sub != nil {
				sub.sub.Rank(t.class(sub.publisher, sub.info))
			}
		}
		s.admitSpeakers()
	}
}

func (t *Tracks) Follow(changes []roster.Change) {
	has := func(m *roster.Member) bool { return m != nil && len(m.Tracks) > 0 }
	for _, c := range changes {
		if !has(c.Old) && !has(c.New) {
			continue
		}
		c.New = t.roster.Get(c.Identity()) // an earlier change may have caused another one since
		for s := range t.subscribers {
			s.follow(c)
		}
		t.follow(c)
	}
}

func (t *Tracks) published(sid string) bool {
	m, _ := t.roster.Track(sid)
	return m != nil
}

// Local returns a track published on this node, or nil. Any goroutine may call it.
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

// Serve returns a track that another node requests. It is published here or, if this node is the
// gateway of a region or replaces a broken link, on a third node. Any goroutine may call it; ask
// runs a function in the loop.
func (t *Tracks) Serve(node string, id relay.TrackID, ask func(func()) error) (out *track.Track, err error) {
	if !t.exchange.Serves(node) {
		return nil, ErrNotServing
	}
	if l := t.localOf(id); l.track != nil && !l.restricted {
		return l.track, nil
	}
	err = ask(func() {
		m, info := t.roster.Track(string(id))
		if m == nil || m.Node == node || !t.entitled(node, m, info.Sid) {
			return
		}
		if m.Node == t.node.Self() {
			out = t.Local(id)
			return
		}
		r := t.take(m, info, id)
		if r.now.node != "" && route.MayServe(r.origin, r.now.node, t.near(node), t.near(r.now.node)) {
			r.served[node] = true
			out = r.track
		}
	})
	if err == nil && out == nil {
		err = ErrNotFromHere
	}
	return out, err
}

// entitled reports whether a participant may subscribe who is on the node or behind it: in its region, or
// on a node without a link to here.
func (t *Tracks) entitled(node string, m *roster.Member, sid string) bool {
	if !m.Restricted() {
		return true
	}
	region := t.node.RegionOf(node)
	for _, viewer := range t.roster.Members() {
		behind := viewer.Node == node || t.node.RegionOf(viewer.Node) == region ||
			viewer.Node != t.node.Self() && !t.node.Linked(viewer.Node)
		if behind && viewer.Info.GetPermission().GetCanSubscribe() && m.Permits(viewer.Info, sid) {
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
	// Owner published the track. Neither may be changed.
	Owner *livekit.ParticipantInfo
	Info  *livekit.TrackInfo
	Track *track.Track
}

// Record lists the tracks that a recorder may take and wants, in their first codec. Those of other nodes
// are requested while something is attached to them.
func (t *Tracks) Record(recorder *livekit.ParticipantInfo, want func(*livekit.ParticipantInfo, *livekit.TrackInfo) bool) (out []Recordable) {
	for _, m := range t.roster.Members() {
		if m.Hidden {
			continue
		}
		for _, info := range m.Info.Tracks {
			if m.Mime(info.Sid) == "" || !m.Permits(recorder, info.Sid) || !want(m.Info, info) {
				continue
			}
			if source := t.first(m, info); source != nil {
				out = append(out, Recordable{m.Info, info, source})
			}
		}
	}
	return out
}

func (t *Tracks) first(m *roster.Member, info *livekit.TrackInfo) *track.Track {
	id := idOf(info, 0)
	if m.Node == t.node.Self() {
		return t.Local(id)
	}
	return t.take(m, info, id).track
}
