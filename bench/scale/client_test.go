//go:build unix

package scale

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/bench/sim"
	"maille/proto/livekit"
)

const (
	// pingInterval and pingTimeout are the values in a JoinResponse. Clients detect a dead node by them.
	pingInterval = 2 * time.Second
	pingTimeout  = 4 * time.Second
	// connectTimeout is livekit-client's timeout for opening the signalling connection.
	connectTimeout = 15 * time.Second
)

// retryDelays are livekit-client's delays before its first attempts to reconnect.
var retryDelays = []time.Duration{0, 300 * time.Millisecond, 1200 * time.Millisecond, 2700 * time.Millisecond, 4800 * time.Millisecond}

// client is a participant that only signals. It joins with a single peer connection and never sends an offer, so its
// node removes it after session.ActiveWithin.
type client struct {
	host  *sim.Host
	entry func() string // returns the address of a live node, as a load balancer would
	room  int
	token string // the newest one
	sid   string
	// startedAt is when the user asked to join.
	startedAt time.Time

	mu     sync.Mutex // guards status
	status clientStatus
}

type clientStatus struct {
	node        string    // the node that serves the session; empty while there is none
	connectedAt time.Time // when that node first answered a ping
	err         error     // why the last attempt or session ended
	joinedAt    time.Time // when the last JoinResponse arrived
	joins       int       // the number of JoinResponses
	roomSid     string
}

func (c *client) current() clientStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

func (c *client) update(change func(*clientStatus)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.status)
}

// run joins, resumes whenever the connection is lost, and leaves when ctx is done.
func (c *client) run(ctx context.Context) {
	for attempt := 0; attempt < len(retryDelays) && ctx.Err() == nil; attempt++ {
		time.Sleep(retryDelays[attempt])
		err := c.session(ctx)
		c.update(func(s *clientStatus) {
			if s.node != "" {
				attempt = -1
			}
			s.node, s.err = "", err
		})
	}
}

func (c *client) dial() (*websocket.Conn, error) {
	join := &livekit.JoinRequest{
		ClientInfo:         &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Protocol: 17},
		ConnectionSettings: &livekit.ConnectionSettings{AutoSubscribe: true},
	}
	if c.sid != "" {
		join.Reconnect, join.ParticipantSid, join.SyncState = true, c.sid, new(livekit.SyncState)
	}
	wrapped := marshal(&livekit.WrappedJoinRequest{JoinRequest: marshal(join)})
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, "ws://"+c.entry()+"/rtc/v1?join_request="+base64.URLEncoding.EncodeToString(wrapped), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: c.host.DialContext, DisableKeepAlives: true}},
		HTTPHeader: http.Header{"Authorization": {"Bearer " + c.token}},
	})
	return ws, err
}

// session runs one signalling connection until it ends.
func (c *client) session(ctx context.Context) error {
	ws, err := c.dial()
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ended := make(chan struct{})
	defer close(ended)
	defer ws.CloseNow()
	ping := func() { pingUntilLeave(ctx, ws, ended) }
	reading, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	silence := time.AfterFunc(pingTimeout, giveUp)
	defer silence.Stop()

	for node := ""; ; silence.Reset(pingTimeout) {
		_, b, err := ws.Read(reading)
		if err != nil {
			return err
		}
		var response livekit.SignalResponse
		if err := proto.Unmarshal(b, &response); err != nil {
			return err
		}
		switch m := response.Message.(type) {
		case *livekit.SignalResponse_Join:
			c.sid, node = m.Join.Participant.Sid, m.Join.ServerInfo.NodeId
			c.update(func(s *clientStatus) { s.joinedAt, s.joins, s.roomSid = time.Now(), s.joins+1, m.Join.Room.Sid })
			wg.Go(ping)
		case *livekit.SignalResponse_Reconnect:
			node = m.Reconnect.ServerInfo.NodeId
			wg.Go(ping)
		case *livekit.SignalResponse_RoomUpdate:
			c.update(func(s *clientStatus) { s.roomSid = m.RoomUpdate.Room.Sid })
		case *livekit.SignalResponse_RefreshToken:
			c.token = m.RefreshToken
		case *livekit.SignalResponse_PongResp:
			c.update(func(s *clientStatus) {
				if s.node == "" {
					s.node, s.connectedAt = strings.TrimPrefix(node, "ND_"), time.Now()
				}
			})
		case *livekit.SignalResponse_Leave:
			return fmt.Errorf("leave: %v %v", m.Leave.Reason, m.Leave.Action)
		}
	}
}

// pingUntilLeave ignores write errors, because the reader notices a broken connection too.
func pingUntilLeave(ctx context.Context, ws *websocket.Conn, ended <-chan struct{}) {
	send := func(m *livekit.SignalRequest) {
		_ = ws.Write(context.Background(), websocket.MessageBinary, marshal(m))
	}
	tick := time.NewTicker(pingInterval)
	defer tick.Stop()
	for {
		send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: time.Now().UnixMilli()}}})
		select {
		case <-tick.C:
		case <-ended:
			return
		case <-ctx.Done():
			send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: new(livekit.LeaveRequest)}})
			return
		}
	}
}

func marshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err) // only for strings that are not UTF-8
	}
	return b
}
