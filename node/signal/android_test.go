package signal

import (
	"context"
	"testing"

	"github.com/coder/websocket"

	"maille/proto/livekit"
)

func TestAndroidGetsCloseFrameOnlyIfItMustNotReconnect(t *testing.T) {
	for action, want := range map[livekit.LeaveRequest_Action]websocket.StatusCode{
		livekit.LeaveRequest_RESUME: -1, livekit.LeaveRequest_RECONNECT: -1, livekit.LeaveRequest_DISCONNECT: CloseSessionEnded,
	} {
		host := hostFunc(func(_ context.Context, j *Join) (Session, error) {
			j.Client.Sdk = livekit.ClientInfo_ANDROID
			return sessionFunc(func(_ context.Context, c Conn) error {
				return c.Write(livekit.Respond(&livekit.LeaveRequest{Action: action}))
			}), nil
		})
		bubble(t, Config{Host: host}, func(b *testServer) {
			ws := b.join(alice())
			defer func() { _ = ws.CloseNow() }()
			if m := b.read(ws); m.GetLeave() == nil {
				t.Errorf("%v: received %v, want the leave request", action, m)
			}
			if _, _, err := ws.Read(context.Background()); err == nil || websocket.CloseStatus(err) != want {
				t.Errorf("%v: the socket ended with %v, want close status %d", action, err, want)
			}
		})
	}
}
