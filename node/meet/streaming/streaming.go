// Package streaming lets hosts stream a meeting's main room to one of the RTMP servers that the operator has listed. It
// has no state of its own: egress knows the streams, and keeps their keys out of its responses, webhooks and logs.
// pause.go keeps a closed session out of them.
//
// A paused stream stays connected. A lock or a move to the waiting room is only acknowledged once the stream's node has
// paused it, and the host gets an error if that node does not answer.
package streaming

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/cluster"
	"maille/node/meet/activity"
	"maille/node/meet/recordings"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
)

// keyLimit leaves room for a signed query, which some platforms append, in bytes.
const keyLimit = 1000

var (
	errServer = webapi.Fail(http.StatusConflict, "stream_server",
		"the operator has not listed this server in meetings.stream_servers")
	errKey = webapi.Fail(http.StatusBadRequest, "stream_key",
		"the stream key is empty, too long, or has a space or a slash")
	errRunning     = webapi.Fail(http.StatusConflict, "stream_running", "the meeting is streamed already")
	errUnavailable = webapi.Fail(http.StatusConflict, "stream_unavailable",
		"the meeting cannot be streamed now; retry, or notify your administrator")
	errExternal = webapi.Fail(http.StatusConflict, "stream_external",
		"an application started this stream, and only that application can stop it")
)

// Options holds what the package needs from the node.
type Options struct {
	Log *slog.Logger
	// Quorum reports whether Raft can commit.
	Quorum func() bool
	// Servers are the URLs of the RTMP servers, without a stream key.
	Servers []string
	Cluster *cluster.Cluster
	// Egress is like ListEgress, but reads only memory. CheckPauses is egress.Service.CheckPauses.
	Egress      func(*livekit.ListEgressRequest) *livekit.ListEgressResponse
	CheckPauses func(selects func(room string) bool) (paused []string)
}

// Service is safe for concurrent use.
type Service struct {
	activity.Transient

	api   *webapi.Router
	opts  Options
	rooms webapi.Rooms
}

// New returns a Service whose routes are not registered yet.
func New(rt *webapi.Router, rooms webapi.Rooms, o Options) *Service {
	s := &Service{api: rt, opts: o, rooms: rooms}
	pauseMethod.Serve(o.Cluster, s.answerPause)
	rt.Decisions.Watch(func(id string) { s.checkPauses(id) })
	return s
}

// End does nothing: a stream follows its room by itself.
func (s *Service) End(string) bool { return false }

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("POST /stream/start", s.start)
	s.api.Meeting("POST /stream/continue", s.proceed)
	s.api.Meeting("POST /stream/stop", s.stop)
}

func hostOf(address string) string {
	scheme, rest, _ := strings.Cut(address, "://")
	authority, _, _ := strings.Cut(rest, "/")
	u, err := url.Parse(scheme + "://" + authority)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Host)
}

// IsOwn reports whether an egress belongs to a meeting's hosts, because it only streams to a listed server.
func (s *Service) IsOwn(info *livekit.EgressInfo) bool {
	if !recordings.OnlyStreams(info) {
		return false
	}
	host := hostOf(info.GetRoomComposite().StreamOutputs[0].Urls[0])
	return slices.ContainsFunc(s.opts.Servers, func(server string) bool { return hostOf(server) == host })
}

// running returns the sorted IDs of the hosts' streams, and whether an application has one.
func (s *Service) running(ctx context.Context, room string) (own []string, external bool, _ error) {
	list, err := api.ListEgress.Call(ctx, s.rooms.Call, &livekit.ListEgressRequest{RoomName: room, Active: true})
	for _, info := range list.GetItems() {
		switch {
		case !isLive(info):
		case s.IsOwn(info):
			own = append(own, info.EgressId)
		default:
			external = true
		}
	}
	slices.Sort(own)
	return own, external, err
}

func isValidKey(key string) bool {
	forbidden := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	name, _, _ := strings.Cut(key, "?") // a slash in it would select another application on the server
	return name != "" && !strings.Contains(name, "/") && len(key) <= keyLimit && !strings.ContainsFunc(key, forbidden)
}

// start returns before the server has accepted the stream. Describe says when it has.
func (s *Service) start(c *webapi.Call) (any, error) {
	var q struct{ Server, Key string }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	key := strings.TrimSpace(q.Key)
	switch {
	case !slices.Contains(s.opts.Servers, q.Server):
		return nil, errServer
	case s.api.RegionsOf(c.Room) != nil: // nothing says in which region a streaming server is
		return nil, webapi.ErrRestricted
	case c.Here != c.Room:
		return nil, webapi.ErrMainRoomOnly
	case !isValidKey(key):
		return nil, errKey
	}
	c.Setting = hostOf(q.Server)
	if own, _, err := s.running(c.Ctx, c.Room); err != nil || len(own) > 0 {
		return nil, cmp.Or[error](err, errRunning)
	}
	_, err := api.StartRoomCompositeEgress.Call(c.Ctx, s.rooms.Call, &livekit.RoomCompositeEgressRequest{
		RoomName: c.Room, Layout: "speaker",
		StreamOutputs: []*livekit.StreamOutput{{Urls: []string{strings.TrimSuffix(q.Server, "/") + "/" + key}}},
	})
	switch {
	case status.Code(err) == codes.NotFound && s.opts.Quorum():
		return nil, webapi.ErrNotStarted
	case err != nil:
		s.opts.Log.Warn("a host cannot start a stream", "room", c.Room, "err", status.Convert(err).Message())
		return nil, errUnavailable
	}
	s.announce(c)
	own, _, err := s.running(c.Ctx, c.Room)
	if len(own) > 1 { // another host has started one through another node; both nodes keep the same one
		err = recordings.StopAll(c.Ctx, s.rooms.Call, own[1:])
	}
	return nil, err
}

func (s *Service) stop(c *webapi.Call) (any, error) {
	own, external, err := s.running(c.Ctx, c.Room)
	if err == nil {
		err = recordings.StopAll(c.Ctx, s.rooms.Call, own)
	}
	s.announce(c)
	if err == nil && external {
		return nil, errExternal
	}
	return nil, err
}

// announce cannot fail, because pages also read the notices regularly.
func (s *Service) announce(c *webapi.Call) {
	_ = s.rooms.Send(c.Ctx, []string{c.Room}, livekit.NoticesTopic, struct{}{})
}
