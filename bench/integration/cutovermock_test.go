package integration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/bench/sim"
	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	cutoverpb "maille/proto/cutover"
	"maille/proto/livekit"
)

const (
	mockLiveKitURL = "http://10.9.0.1:7880"
	// mockGreeting starts the first message of a signalling connection, which the mock follows with an echo of all others.
	mockGreeting = "livekit"
	// mockDepartureTimeout is LiveKit's default.
	mockDepartureTimeout = 20 * time.Second
)

// mockLiveKit stands in for a LiveKit deployment with SIP and Egress, but without Ingress.
type mockLiveKit struct {
	c       *Cluster
	workers chan *websocket.Conn

	mu         sync.Mutex // guards the fields below
	rooms      map[string]*mockRoom
	rules      []*livekit.SIPDispatchRuleInfo
	recordings []*livekit.EgressInfo
	down       bool
}

type mockRoom struct {
	clients    int
	emptySince time.Time
}

// startCutover starts nodes in front of a mock. The node named except lacks cutover.url.
func startCutover(t *testing.T, seed uint64, except string, names ...string) (*Cluster, *mockLiveKit) {
	return startCutoverWith(t, seed, func(cfg *config.Config) {
		if cfg.Name == except {
			cfg.Cutover.URL = ""
		}
	}, names...)
}

func startCutoverWith(t *testing.T, seed uint64, configure func(*config.Config), names ...string) (*Cluster, *mockLiveKit) {
	network := sim.New(seed)
	ln, err := network.Host("livekit", "elsewhere", "10.9.0.1").Listen("tcp", ":7880")
	check(t, err)
	m := &mockLiveKit{rooms: make(map[string]*mockRoom), workers: make(chan *websocket.Conn, 1)}
	server := &http.Server{Handler: m}
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	m.c = StartOn(t, network, 10*time.Millisecond, func(o *node.Options) {
		o.Config.Cutover.URL = mockLiveKitURL
		configure(&o.Config)
	}, names...)
	return m.c, m
}

func (m *mockLiveKit) update(fn func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, r := range m.rooms {
		if r.clients == 0 && time.Since(r.emptySince) > mockDepartureTimeout {
			delete(m.rooms, name)
		}
	}
	fn()
}

func (m *mockLiveKit) has(room string) (ok bool) {
	m.update(func() { ok = m.rooms[room] != nil })
	return ok
}

// enter opens a room, and keeps it open until leave is called.
func (m *mockLiveKit) enter(name string) (leave func()) {
	m.update(func() {
		if m.rooms[name] == nil {
			m.rooms[name] = new(mockRoom)
		}
		r := m.rooms[name]
		r.clients++
		leave = func() { m.update(func() { r.clients, r.emptySince = r.clients-1, time.Now() }) }
	})
	return leave
}

func (m *mockLiveKit) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	token, _ := auth.FromRequest(r)
	claims, err := (&auth.Verifier{Keys: map[string]string{apiKey: apiSecret}}).Verify(token)
	var down bool
	m.update(func() { down = m.down })
	switch method, isAPI := strings.CutPrefix(r.URL.Path, "/twirp/livekit."); {
	case down:
		http.Error(w, `{"code":"unavailable"}`, http.StatusBadGateway)
	case err != nil:
		w.WriteHeader(http.StatusUnauthorized)
	case isAPI:
		body, _ := io.ReadAll(r.Body)
		m.serveAPI(w, method, body)
	case strings.HasSuffix(r.URL.Path, "/validate"):
		fmt.Fprint(w, mockGreeting)
	case r.URL.Path == "/agent":
		if ws, err := websocket.Accept(w, r, nil); err == nil {
			m.workers <- ws
		}
	default:
		defer m.enter(claims.Video.Room)()
		ws, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer ws.CloseNow()
		for b := fmt.Append(nil, mockGreeting, " ", r.Header.Get("X-Forwarded-For"), " ", r.URL.RawQuery); err == nil; {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // for the connections of a killed node
			if err = ws.Write(ctx, websocket.MessageBinary, b); err == nil {
				_, b, err = ws.Read(ctx)
			}
			cancel()
		}
	}
}

func decoded[M proto.Message](body []byte, m M) M {
	_ = proto.Unmarshal(body, m)
	return m
}

func (m *mockLiveKit) serveAPI(w http.ResponseWriter, method string, body []byte) {
	if method == "RoomService/CreateRoom" {
		m.enter(decoded(body, new(livekit.CreateRoomRequest)).Name)()
	}
	m.update(func() {
		var response proto.Message
		switch method {
		case "RoomService/ListRooms":
			names, list := decoded(body, new(livekit.ListRoomsRequest)).Names, new(livekit.ListRoomsResponse)
			for name := range m.rooms {
				if len(names) == 0 || slices.Contains(names, name) {
					list.Rooms = append(list.Rooms, &livekit.Room{Sid: "RM_" + name, Name: name})
				}
			}
			response = list
		case "RoomService/CreateRoom":
			response = &livekit.Room{Metadata: mockGreeting}
		case "SIP/CreateSIPDispatchRule":
			rule := decoded(body, new(livekit.CreateSIPDispatchRuleRequest)).DispatchRule
			rule.SipDispatchRuleId = "SDR_" + rule.Name
			m.rules, response = append(m.rules, rule), rule
		case "SIP/ListSIPDispatchRule":
			response = &livekit.ListSIPDispatchRuleResponse{Items: m.rules}
		case "SIP/DeleteSIPDispatchRule":
			id := decoded(body, new(livekit.DeleteSIPDispatchRuleRequest)).SipDispatchRuleId
			m.rules = slices.DeleteFunc(m.rules, func(r *livekit.SIPDispatchRuleInfo) bool { return r.SipDispatchRuleId == id })
			response = new(livekit.SIPDispatchRuleInfo)
		case "Egress/StartRoomCompositeEgress":
			info := &livekit.EgressInfo{EgressId: "EG_mock", RoomName: decoded(body, new(livekit.RoomCompositeEgressRequest)).RoomName}
			m.recordings, response = append(m.recordings, info), info
		case "Egress/ListEgress":
			response = &livekit.ListEgressResponse{Items: m.recordings}
		case "Egress/StopEgress":
			m.recordings, response = nil, new(livekit.EgressInfo)
		case "Ingress/ListIngress", "Ingress/DeleteIngress":
			http.Error(w, `{"code":"internal","msg":"ingress not connected (redis required)"}`, http.StatusInternalServerError)
		case "SIP/ListSIPInboundTrunk", "SIP/ListSIPOutboundTrunk":
		case "RoomService/GetParticipant":
			http.Error(w, `{"code":"not_found","msg":"livekit","meta":{"future":"kept"}}`, http.StatusNotFound)
		default:
			_, _ = w.Write(body)
		}
		b, _ := proto.Marshal(response)
		_, _ = w.Write(b)
	})
}

// setCutover waits until the other nodes have the rule.
func (c *Cluster) setCutover(node string, rule *cutoverpb.Rule) {
	c.t.Helper()
	_, err := c.Nodes[node].Node.Admin().SetCutover(c.t.Context(), rule)
	check(c.t, err)
	time.Sleep(time.Second)
}

func (c *Cluster) cutoverStatus(node string) *cutoverpb.Status {
	c.t.Helper()
	time.Sleep(time.Second) // a node reuses LiveKit's lists for that long
	s, err := c.Nodes[node].Node.Admin().CutoverStatus(c.t.Context(), nil)
	check(c.t, err)
	return s
}

// knock opens a signalling connection. It returns who has answered: "livekit", "maille", an HTTP status, or "nobody". ws is
// open only for LiveKit, whose greeting is returned too.
func (c *Cluster) knock(entry, room, query string) (who string, ws *websocket.Conn, greeting string) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
	defer cancel()
	token := c.Token(defaultClaims(fmt.Sprint("visitor-", c.hosts.Load()), room))
	ws, res, err := websocket.Dial(ctx, fmt.Sprintf("ws://%s:7880/rtc?%s", c.Nodes[entry].Host.IP(), query), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: c.httpTransport(entry)},
		HTTPHeader: http.Header{"Authorization": {"Bearer " + token}, "X-Forwarded-For": {"192.0.2.1"}},
	})
	if err != nil && res != nil {
		return fmt.Sprint(res.StatusCode), nil, ""
	}
	if err != nil {
		return "nobody", nil, ""
	}
	_, b, err := ws.Read(ctx)
	if strings.HasPrefix(string(b), mockGreeting) {
		c.t.Cleanup(func() { _ = ws.CloseNow() })
		return "livekit", ws, string(b)
	}
	defer ws.CloseNow()
	if err != nil {
		return "nobody", nil, ""
	}
	leave, _ := proto.Marshal(&livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: new(livekit.LeaveRequest)}})
	_ = ws.Write(ctx, websocket.MessageBinary, leave)
	return "maille", nil, ""
}

// expectSide joins a room, and leaves it immediately.
func (c *Cluster) expectSide(entry, room, want string) {
	c.t.Helper()
	got, ws, _ := c.knock(entry, room, "")
	if ws != nil {
		_ = ws.CloseNow()
	}
	if got != want {
		c.t.Errorf("room %s through %s: %s has answered, want %s", room, entry, got, want)
	}
}
