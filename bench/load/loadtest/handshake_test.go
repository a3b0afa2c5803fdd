package loadtest

import (
	"encoding/json"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestARemoteAgentLearnsItsClockOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() {
			err := startTogether(t.Context(), []*agent{{name: "lyon", in: near, out: newOutput(near)}})
			if err != nil {
				t.Error(err)
			}
		}()
		const offset, oneWay = 3 * time.Second, 20 * time.Millisecond
		clocks, err := awaitStart(json.NewDecoder(far), json.NewEncoder(far), func() time.Time {
			time.Sleep(oneWay)
			defer time.Sleep(oneWay)
			return time.Now().Add(offset)
		})
		if err != nil || clocks["lyon"] != offset {
			t.Errorf("%v, %v", clocks, err)
		}
		synctest.Wait()
	})
}
