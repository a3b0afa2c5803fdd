package signal

import (
	"testing"
	"testing/synctest"

	"maille/proto/livekit"
)

func TestStaggeredWriteWakesOneGroupAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []Conn
		for range 3 * staggerGroup {
			all = append(all, &socket{Socket: &Socket{wake: make(chan struct{}, 1)}, answered: func(*livekit.SignalResponse) {}})
		}
		WriteStaggered(livekit.Respond(new(livekit.RoomUpdate)), all)
		for groups := 1; groups <= 3; groups++ {
			awake := 0
			for _, c := range all {
				awake += len(c.(*socket).wake)
			}
			if awake != groups*staggerGroup {
				t.Errorf("%d writers are awake, want %d groups", awake, groups)
			}
			synctest.Sleep(staggerInterval)
		}
	})
}
