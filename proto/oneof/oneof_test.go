package oneof_test

import (
	"testing"

	"maille/proto/livekit"
	"maille/proto/oneof"
)

func TestSet(t *testing.T) {
	leave := &livekit.LeaveRequest{Reason: livekit.DisconnectReason_ROOM_DELETED}
	if got := oneof.Set(new(livekit.SignalResponse), leave).GetLeave(); got != leave {
		t.Errorf("the field has %v, want %v", got, leave)
	}
}

// Set cannot choose between two fields of the same type, so callers must use the generated wrappers for those.
func TestSetPanics(t *testing.T) {
	for name, f := range map[string]func(){
		"two such fields": func() { oneof.Set(new(livekit.SignalResponse), new(livekit.SessionDescription)) },
		"no such field":   func() { oneof.Set(new(livekit.SignalResponse), new(livekit.Room)) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			f()
		}()
	}
}
