// Package chat is the one way in which the built-in pages recover chat after a reload or a lost connection, in meetings
// and in other rooms.
//
// Chat travels through the room, and the sender's node keeps a copy (record.go). The nodes note when each participant
// was present (stays.go). Package rights turns that into periods of admission, for which the room's disclosure rule
// selects the copies (history.go).
//
// Copies and stays are shared entries of the store, so they need no quorum and never reach Raft. Each node also keeps
// them in a file for each room (archive.go), from which it restores them after a restart (restore.go).
//
// A restarted node must not bring back what hosts have deleted meanwhile, so it asks the other nodes first. It
// withholds its messages while none of them answers, or while two do not. With a quorum, it stops waiting for a node
// after 5 minutes. A room's file is deleted within a minute of the node learning that the room has closed.
package chat

import (
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/meet/activity"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
	"maille/relay/leaky"
)

// roomPath takes a room's token. It is below the signalling path, which every reverse proxy forwards.
const roomPath = "/rtc/chat"

// All tables are shared, so that nothing reaches Raft. The keys of the last three start with roomKey, and their
// entries reach only the regions that the room may use.
var (
	// meetingKind has the messages of the main rooms of unrestricted meetings, where v1.4.0 reads and writes them.
	meetingKind = store.Kind{
		Name: "chat messages", Prefix: "meet/chat/", MaxEntries: 200_000, MaxBytes: 64 << 20,
		Life:  credentials.PassLife,
		Relay: true,
	}
	roomKind = store.Kind{
		Name: "chat messages of other rooms", Prefix: "chat/message/", MaxEntries: 100_000, MaxBytes: 32 << 20,
		Life: credentials.PassLife, Relay: true,
	}
	stayKind = store.Kind{
		Name: "chat participants", Prefix: "chat/stay/", MaxEntries: 400_000, MaxBytes: 64 << 20,
		Life: credentials.PassLife, Relay: true,
	}
	// pageKind marks the rooms that have messages in roomKind, or a page without a seat. Nodes note no stays for other
	// rooms of applications.
	pageKind = store.Kind{
		Name: "rooms with chat", Prefix: "chat/room/", MaxEntries: 50_000, MaxBytes: 16 << 20,
		Life:  credentials.PassLife,
		Relay: true,
	}
)

type messageTable = store.Table[*meetpb.ChatMessage]

// Options holds what the package needs from the node.
type Options struct {
	Config  *config.Config
	Cluster *cluster.Cluster
	Raft    cluster.Log
	Store   *store.Store
	Blobs   *blob.Service
	Log     *slog.Logger
	Faults  *fault.Monitor
	// Roster returns the participants of a room that is open on this node, or none. They must not be modified.
	Roster func(room string) []*livekit.ParticipantInfo
}

// Service is safe for concurrent use.
type Service struct {
	activity.Transient

	api                 *webapi.Router
	opts                Options
	rooms               webapi.Rooms
	inMeetings, inRooms *messageTable
	stays               *store.Table[*meetpb.Stay]
	pages               *store.Table[*emptypb.Empty]
	departures, senders leaky.Keyed
	missing             map[string]bool // the rooms that the last Sweep did not find
	archive             *archive
	started             time.Time
	diskWarnings        leaky.Limiter
}

// New registers the routes that every node has.
func New(rt *webapi.Router, rooms webapi.Rooms, o Options) *Service {
	s := &Service{
		api: rt, opts: o, rooms: rooms, archive: newArchive(o.Config.DataDir), started: time.Now(),
		diskWarnings: leaky.Every(time.Minute),
		departures:   leaky.Keyed{Rate: departureRate, Burst: departureBurst, MaxKeys: webapi.LimiterSize},
		senders:      leaky.Keyed{Rate: messageRate, Burst: messageBurst, MaxKeys: webapi.LimiterSize},
	}
	regional := func(k store.Kind) store.Kind {
		k.Reaches = s.reaches
		return k
	}
	s.inMeetings = store.NewTable[*meetpb.ChatMessage](o.Store, meetingKind, nil)
	s.inRooms = store.NewTable[*meetpb.ChatMessage](o.Store, regional(roomKind), nil)
	s.stays = store.NewTable[*meetpb.Stay](o.Store, regional(stayKind), nil)
	s.pages = store.NewTable[*emptypb.Empty](o.Store, regional(pageKind), nil)
	s.watchTables()
	s.load()
	deletionsMethod.Serve(o.Cluster, s.answerDeletions)

	rt.Preflight(roomPath)
	rt.Handle("GET "+roomPath, rt.IdentifyParticipant, s.list)
	rt.Handle("DELETE "+roomPath, rt.IdentifyParticipant, s.removeByToken)
	return s
}

// Serve registers the routes of the meeting service. The first is like roomPath, but takes a pass.
func (s *Service) Serve() {
	s.api.Meeting("GET /chat", s.list)
	s.api.Meeting("POST /chat/delete", s.remove)
}

func (s *Service) watchTables() {
	s.inMeetings.Watch(func(id string) { s.archive.touch(directory.RoomName(roomOf(id))) })
	for _, watch := range []func(func(string)){s.inRooms.Watch, s.stays.Watch, s.pages.Watch} {
		watch(func(id string) { s.archive.touch(roomOf(id)) })
	}
}

func roomKey(room string) string { return url.PathEscape(room) + "/" }

// meetingOf returns the meeting that uses a room, or nil.
func (s *Service) meetingOf(room string) *meetpb.Meeting {
	if id, ok := directory.MeetingID(room); ok {
		return s.api.Directory.Get(id)
	}
	return nil
}

func roundKey(room string, m *meetpb.Meeting) string {
	return fmt.Sprint(roomKey(room), m.GetRound(), "/")
}

func roomOf(id string) string {
	escaped, _, _ := strings.Cut(id, "/")
	room, _ := url.PathUnescape(escaped) // written by roomKey
	return room
}

func (s *Service) reaches(id, peer string) bool {
	o, room := &s.opts, roomOf(id)
	node, _ := o.Cluster.Members().Node(peer) // an unknown one is in no region
	record := o.Raft.State().Room(room)
	_, isMeeting := directory.MeetingID(room)
	if record == nil && (!isMeeting || directory.GroupOf(room) != "") {
		// Only the record has the regions that a token has set.
		return node.Region == o.Config.Region && o.Cluster.Admit(peer, []string{node.Region})
	}
	return s.api.Allows(room, node.Region) && o.Cluster.Admit(peer, o.Config.Current().AllowedRegions(room)) &&
		o.Cluster.Admit(peer, record.GetSettings().GetAllowedRegions())
}

// SweepInterval is how often each node must call Sweep.
const SweepInterval = 30 * time.Second

// Sweep erases the chat of rooms that have closed. The node that reports this may be outside their regions, and have
// nothing to erase. A room must be missing twice, because one that opened without a quorum is recorded late.
// Sweep also has each room saved, because entries expire and running stays grow without a change to the tables.
func (s *Service) Sweep() {
	rooms := s.archive.roomNames()
	for _, row := range s.pages.List("") {
		rooms = append(rooms, roomOf(row.ID))
	}
	missing, current := make(map[string]bool), sync.OnceValue(s.isCurrent)
	closed := func(room string) bool { return s.opts.Raft.State().Room(room) == nil }
	for _, room := range slices.Compact(slices.Sorted(slices.Values(rooms))) {
		s.archive.touch(room)
		switch {
		case !closed(room) || !current() || !closed(room): // current applies the leader's log
		case s.missing[room]:
			s.End(room)
		default:
			missing[room] = true
		}
	}
	s.missing = missing
}

// End forgets a room's chat, and reports whether there were any messages.
func (s *Service) End(room string) bool {
	n := unshare(s.inRooms, roomKey(room))
	if id, ok := directory.MeetingID(room); ok && directory.GroupOf(room) == "" {
		n += unshare(s.inMeetings, id+"/")
	}
	unshare(s.stays, roomKey(room))
	unshare(s.pages, roomKey(room))
	return n > 0
}

func unshare[M proto.Message](t *store.Table[M], prefix string) int {
	rows := t.List(prefix)
	for _, row := range rows {
		t.Unshare(row.ID)
	}
	return len(rows)
}
