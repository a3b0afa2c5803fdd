package browser

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/node/room/quirks"
	"maille/proto/livekit"
)

// The SDK's websocketTimeout, JOIN_RESPONSE_TIMEOUT and protocolVersion.
const (
	websocketTimeout    = 15 * time.Second
	firstMessageTimeout = 5 * time.Second
	protocol            = 18
)

var (
	errNotAllowed = errors.New("token rejected")
	errLeave      = errors.New("leave request")
)

type signalClient struct {
	socket   *websocket.Conn // nil unless connected
	resuming bool            // waiting for a ReconnectResponse
	queued   []func()        // requests held until the reconnect is complete

	pingInterval, pingTimeout time.Duration
	pingedAt, heardAt         time.Time
}

// openSocket replaces the WebSocket, and calls done with the JoinResponse or ReconnectResponse.
func (p *Page) openSocket(req *livekit.JoinRequest, done func(*livekit.SignalResponse, error)) {
	p.closeSocket()
	p.resuming = req.Reconnect
	token := p.token
	p.wg.Go(func() {
		ws, err := p.dial(req, token)
		var first *livekit.SignalResponse
		if err == nil {
			defer func() { _ = ws.CloseNow() }()
			first, err = p.readFirst(ws)
		}
		p.call(func() {
			if err == nil {
				p.socket, p.resuming, p.pingedAt, p.heardAt = ws, false, time.Now(), time.Now()
			}
			done(first, err)
		})
		for err == nil {
			var m *livekit.SignalResponse
			m, err = p.read(p.ctx, ws)
			p.call(func() {
				switch {
				case p.socket != ws:
				case err != nil:
					p.socketClosed("socket closed")
				default:
					p.heardAt = time.Now()
					p.noteReceipt(m.GetDataReceipt())
					p.handle(m)
				}
			})
		}
	})
}

func (p *Page) dial(req *livekit.JoinRequest, token string) (*websocket.Conn, error) {
	req.ClientInfo = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Version: "2.25.0", Protocol: protocol, Browser: "chrome"}
	if p.cfg.ResendsEarly {
		req.ClientInfo.Version = "2.26.3"
	}
	if p.cfg.BuiltInPage {
		req.ClientInfo.OtherSdks, req.ClientInfo.PageMessages = quirks.BuiltInPage, true
	}
	req.ConnectionSettings = &livekit.ConnectionSettings{AutoSubscribe: true}
	wrapped := marshal(&livekit.WrappedJoinRequest{JoinRequest: marshal(req)})
	query := url.Values{"access_token": {token}, "region": {p.cfg.Region}, "join_request": {base64.URLEncoding.EncodeToString(wrapped)}}
	ctx, cancel := context.WithTimeout(p.ctx, websocketTimeout)
	defer cancel()
	ws, res, err := websocket.Dial(ctx, "ws://meet.test/rtc/v1?"+query.Encode(), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: p.cfg.Dial, DisableKeepAlives: true}},
	})
	if res != nil && (res.StatusCode == http.StatusUnauthorized || res.StatusCode == http.StatusForbidden || res.StatusCode == http.StatusNotFound) {
		return nil, errNotAllowed
	}
	if err == nil {
		ws.SetReadLimit(-1)
	}
	return ws, err
}

func (p *Page) readFirst(ws *websocket.Conn) (*livekit.SignalResponse, error) {
	ctx, cancel := context.WithTimeout(p.ctx, firstMessageTimeout)
	defer cancel()
	for {
		switch m, err := p.read(ctx, ws); {
		case m.GetLeave() != nil: // the SDK ignores its action
			return nil, fmt.Errorf("%w %s", errLeave, m.GetLeave().Reason)
		case err != nil || m.GetJoin() != nil || m.GetReconnect() != nil:
			return m, err
		}
	}
}

func (p *Page) read(ctx context.Context, ws *websocket.Conn) (*livekit.SignalResponse, error) {
	_, b, err := ws.Read(ctx)
	if err != nil {
		return nil, err
	}
	m := new(livekit.SignalResponse)
	if err = proto.Unmarshal(b, m); p.cfg.Trace != nil && m.GetPongResp() == nil {
		p.cfg.Trace("<-", m)
	}
	return m, err
}

func marshal(m proto.Message) []byte { return must(proto.Marshal(m)) }

// must is for calls that fail only if this package misuses them.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// write sends a request immediately, or drops it if there is no socket.
func (p *Page) write(m *livekit.SignalRequest) {
	if p.socket == nil {
		return
	}
	if p.cfg.Trace != nil && m.GetPingReq() == nil {
		p.cfg.Trace("->", m)
	}
	_ = p.socket.Write(context.Background(), websocket.MessageBinary, marshal(m)) // the reader reports a broken socket
}

// enqueue runs send now, or after the current reconnect. Only negotiation, sync_state and leave bypass this queue.
func (p *Page) enqueue(send func()) {
	if p.resuming || len(p.queued) > 0 {
		p.queued = append(p.queued, send)
	} else {
		send()
	}
}

func (p *Page) request(m *livekit.SignalRequest) { p.enqueue(func() { p.write(m) }) }

func (p *Page) flushQueue() {
	for _, send := range p.queued {
		send()
	}
	p.queued = nil
}

func (p *Page) sendLeave() {
	p.write(&livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{Reason: livekit.DisconnectReason_CLIENT_INITIATED}}})
}

func (p *Page) ping() {
	switch {
	case p.socket == nil:
	case time.Since(p.heardAt) >= p.pingTimeout:
		p.socketClosed("ping timeout")
	case time.Since(p.pingedAt) >= p.pingInterval:
		p.pingedAt = time.Now()
		p.request(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: p.pingedAt.UnixMilli()}}})
	}
}

func (p *Page) closeSocket() {
	if p.socket != nil {
		_ = p.socket.CloseNow()
		p.socket = nil
	}
}

func (p *Page) socketClosed(why string) {
	p.closeSocket()
	p.handleDisconnect(why, p.failures)
}
