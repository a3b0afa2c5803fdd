package signal

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/limits/valuelimit"
	"maille/proto/livekit"
)

// emptyTracks returns a request with n list elements that are a few bytes long, but decode to a struct each.
func emptyTracks(n int) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{
		PublishTracks: slices.Repeat([]*livekit.TrackPublishedResponse{{}}, n),
	}}}
}

func TestMessageWithTooManyValuesIsNotDecoded(t *testing.T) {
	bubble(t, Config{Host: always(echo)}, func(b *testServer) {
		for kind, raw := range map[websocket.MessageType][]byte{
			websocket.MessageBinary: marshal(b, emptyTracks(valuelimit.Max+1)),
			websocket.MessageText:   []byte(`{"syncState":{"publishTracks":[{}` + strings.Repeat(",{}", valuelimit.Max) + `]}}`),
		} {
			ws := b.join(alice())
			go func() { _ = ws.Write(context.Background(), kind, raw) }()
			if _, _, err := ws.Read(b.Context()); websocket.CloseStatus(err) != CloseTooBig {
				b.Errorf("%v: socket ended with %v, want code %d", kind, err, CloseTooBig)
			}
		}
	})
}

// The largest state that a client resumes with: both descriptions of 1,024 tracks, in a room of 20,000 that have all sent data.
func TestLargestSyncStateIsAccepted(t *testing.T) {
	description := &livekit.SessionDescription{Sdp: strings.Repeat("a=rtcp-fb:96 transport-cc\r\n", 55_000)}
	s := &livekit.SyncState{Offer: description, Answer: description, Subscription: new(livekit.UpdateSubscription)}
	for i := range 20_000 {
		s.Subscription.TrackSids = append(s.Subscription.TrackSids, fmt.Sprintf("TR_%012d", i))
		s.DatachannelReceiveStates = append(s.DatachannelReceiveStates, &livekit.DataChannelReceiveState{PublisherSid: fmt.Sprintf("PA_%012d", i), LastSeq: 1})
	}
	bubble(t, Config{Host: always(echo)}, func(b *testServer) {
		ws := b.join(alice())
		b.send(ws, &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: s}})
		b.read(ws)
	})
}

func TestDenseMessagesAreThrottled(t *testing.T) {
	bubble(t, Config{Host: always(echo)}, func(b *testServer) {
		ws, start, m := b.join(alice()), time.Now(), emptyTracks(90_000)
		for range 8 { // 1.4 MB, well within byteBurst
			b.send(ws, m)
			b.read(ws)
		}
		if took := time.Since(start); took < time.Second {
			b.Errorf("720,000 values were decoded in %v", took)
		}
	})
}

func joinParameter(t *testing.T, req *livekit.JoinRequest) string {
	t.Helper()
	inner, err := proto.Marshal(req)
	if err != nil {
		t.Fatal(err)
	}
	wrapped, err := proto.Marshal(&livekit.WrappedJoinRequest{JoinRequest: inner})
	if err != nil {
		t.Fatal(err)
	}
	return base64.RawURLEncoding.EncodeToString(wrapped)
}

func TestJoinRequestWithTooManyValues(t *testing.T) {
	for name, c := range map[string]struct {
		req  *livekit.JoinRequest
		code int
	}{
		"empty elements":  {&livekit.JoinRequest{SyncState: emptyTracks(valuelimit.Max + 1).GetSyncState()}, http.StatusBadRequest},
		"packed elements": {&livekit.JoinRequest{ClientInfo: &livekit.ClientInfo{Capabilities: make([]livekit.ClientInfo_Capability, valuelimit.Max+1)}}, http.StatusBadRequest},
		"most tracks":     {&livekit.JoinRequest{AddTrackRequests: slices.Repeat([]*livekit.AddTrackRequest{{}}, maxJoinTracks)}, http.StatusOK},
		"too many tracks": {&livekit.JoinRequest{AddTrackRequests: slices.Repeat([]*livekit.AddTrackRequest{{}}, maxJoinTracks+1)}, http.StatusBadRequest},
	} {
		w := get(handler(checker{}), "/rtc/v1/validate?access_token="+token(t, alice())+"&join_request="+joinParameter(t, c.req), nil)
		if w.Code != c.code {
			t.Errorf("%s: %d %q, want %d", name, w.Code, w.Body, c.code)
		}
	}
}

// The client's description is stored for its session, and its capabilities are sent to every participant.
func TestClientInfoIsBounded(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	client := &livekit.ClientInfo{Version: long, DeviceModel: long, Capabilities: []livekit.ClientInfo_Capability{livekit.ClientInfo_CAP_PACKET_TRAILER}}
	for i := range 20_000 {
		client.Capabilities = append(client.Capabilities, livekit.ClientInfo_Capability(i))
	}
	client.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, 9999, protowire.BytesType), long))
	req, err := decodeJoinRequest(joinParameter(t, &livekit.JoinRequest{ClientInfo: client}))
	if err != nil {
		t.Fatal(err)
	}
	j, err := NewJoin("", alice(), req)
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest(http.MethodGet, "/rtc/v1", nil)
	r.Header.Set("User-Agent", "Chrome/"+strings.Repeat("1", 10_000)+" Linux")
	j.SetClient(r)
	if size := proto.Size(j.Client); size > 1<<10 || !slices.Contains(j.Client.Capabilities, livekit.ClientInfo_CAP_PACKET_TRAILER) {
		t.Errorf("the client's description has %d bytes and %d capabilities", size, len(j.Client.Capabilities))
	}
	if j.Client.Os != "" {
		t.Error("the whole User-Agent was searched")
	}
}

// unreadBody fails the test if it is read.
type unreadBody struct{ t *testing.T }

func (b unreadBody) Read([]byte) (int, error) {
	b.t.Error("the request body was read")
	return 0, io.EOF
}

// Parsing a multipart form writes temporary files, which net/http does not delete after an upgrade.
func TestRequestBodyIsNeverRead(t *testing.T) {
	for _, query := range []string{"", "?access_token=" + token(t, alice())} {
		r := httptest.NewRequest(http.MethodGet, "/rtc"+query, unreadBody{t})
		r.Header = http.Header{
			"Content-Type": {"multipart/form-data; boundary=x"}, "Connection": {"Upgrade"}, "Upgrade": {"websocket"},
			"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="},
		}
		handler(checker{ErrRoomMissing}).ServeHTTP(httptest.NewRecorder(), r)
	}
}

func TestRefusalDoesNotRepeatTheToken(t *testing.T) {
	good := token(t, alice())
	payload := strings.Split(good, ".")[1]
	for _, query := range []string{good[:len(good)-4], good + ".x", payload, good + "&a=%zz", good + "&protocol=" + good, good + "&join_request=" + good, good} {
		var log bytes.Buffer
		h := New(Config{
			Verifier: &auth.Verifier{Keys: map[string]string{key: secret}}, Host: checker{ErrRoomMissing},
			Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		})
		w := get(h, "/rtc/validate?access_token="+query, nil)
		if text := log.String() + w.Body.String(); log.Len() == 0 || strings.Contains(text, payload) {
			t.Errorf("status %d: %s", w.Code, text)
		}
	}
}
