package join

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"maille/node/signal"
	"maille/proto/livekit"
)

type sessionFunc func(context.Context, signal.Conn) error

func (f sessionFunc) Run(ctx context.Context, c signal.Conn) error { return f(ctx, c) }

// clientConn records the kinds of the responses that a client receives.
type clientConn struct {
	requests chan *livekit.SignalRequest
	received []string
	closed   sync.Once
}

func (c *clientConn) Read(context.Context) (*livekit.SignalRequest, error) {
	if req, ok := <-c.requests; ok {
		return req, nil
	}
	return nil, signal.ErrClosed
}

func (c *clientConn) Write(m *livekit.SignalResponse) error {
	c.received = append(c.received, kindOf(m))
	return nil
}

func (c *clientConn) Close(int, string) { c.closed.Do(func() { close(c.requests) }) }

func kindOf(m proto.Message) string {
	r := m.ProtoReflect()
	return string(r.WhichOneof(r.Descriptor().Oneofs().Get(0)).Name())
}

func parse[M proto.Message](t *testing.T, text string, m M) M {
	t.Helper()
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestHandover(t *testing.T) {
	for name, tc := range map[string]struct {
		exchange string // with the first node: > is a request and < a response
		lostAt   time.Duration
		sequence int    // the second node's last_message_seq; the first one's is 5
		want     string // what the second node receives, and what the client receives from it
	}{
		"before the answer":    {">sync_state{} >offer{id:2} >trickle{}", 0, 5, "[sync_state offer] []"},
		"after the answer":     {">sync_state{} >offer{id:2} <answer{id:2} >track_setting{}", time.Second, 5, "[sync_state track_setting] [media_sections_requirement]"},
		"subscriber only":      {">sync_state{} <offer{sdp:'new'} >answer{}", 0, 5, "[sync_state:new] []"},
		"too late":             {">sync_state{}", handoverTimeout, 5, "no handover"},
		"unsafe to repeat":     {">sync_state{} >add_track{}", 0, 5, "no handover"},
		"after a leave":        {">sync_state{} <leave{}", 0, 5, "no handover"},
		"messages are missing": {">sync_state{}", 0, 4, "closed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, got := &clientConn{requests: make(chan *livekit.SignalRequest)}, "no handover"
			first := func(ctx context.Context, c signal.Conn) error {
				for step := range strings.FieldsSeq("<reconnect{last_message_seq:5} " + tc.exchange) {
					if step[0] == '<' {
						_ = c.Write(parse(t, step[1:], new(livekit.SignalResponse)))
						continue
					}
					client.requests <- parse(t, step[1:], new(livekit.SignalRequest))
					_, _ = c.Read(ctx)
				}
				time.Sleep(tc.lostAt)
				c.Close(signal.CloseInterrupted, unreachableReason)
				_, err := c.Read(ctx)
				return err
			}
			second := func(ctx context.Context, c signal.Conn) error {
				client.received, got = nil, "closed"
				if err := c.Write(parse(t, fmt.Sprintf("reconnect{last_message_seq:%d}", tc.sequence), new(livekit.SignalResponse))); err != nil {
					return err
				}
				client.Close(0, "")
				var replayed []string
				for req, err := c.Read(ctx); err == nil; req, err = c.Read(ctx) {
					replayed = append(replayed, strings.TrimSuffix(kindOf(req)+":"+req.GetSyncState().GetOffer().GetSdp(), ":"))
				}
				got = fmt.Sprint(replayed, client.received)
				return nil
			}
			h := handover{first: sessionFunc(first), reopen: func(context.Context) (signal.Session, error) { return sessionFunc(second), nil }}
			if _ = h.Run(t.Context(), client); got != tc.want {
				t.Errorf("%s: got %s, want %s", name, got, tc.want)
			}
		})
	}
}

// livekit-client 2.26 resumes with a microphone's first state, which is muted, and then unmutes it.
func TestHandoverCarriesMutesInSyncState(t *testing.T) {
	const state = "sync_state{publish_tracks{track{sid:'mic' muted:%t}} publish_tracks{track{sid:'camera' muted:%t}}}"
	request := func(format string, args ...any) *livekit.SignalRequest {
		return parse(t, fmt.Sprintf(format, args...), new(livekit.SignalRequest))
	}
	log := new(resumeLog)
	if log.request(request("mute{sid:'mic'}")) {
		t.Error("a mute before the sync_state allows a handover")
	}
	for _, req := range []*livekit.SignalRequest{
		request(state, true, false), request("mute{sid:'mic'}"), request("mute{sid:'camera' muted:true}"),
	} {
		if !log.request(req) {
			t.Fatalf("%v rules out a handover", req)
		}
	}
	if got, _ := log.replay(); len(got) != 1 || !proto.Equal(got[0], request(state, false, true)) {
		t.Errorf("the second node receives %v", got)
	}
	if log.request(request("mute{sid:'screen' muted:true}")) {
		t.Error("the mute of an unknown track allows a handover")
	}
}
