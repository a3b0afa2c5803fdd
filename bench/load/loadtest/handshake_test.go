package loadtest

import (
	"encoding/json"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestARemoteAgentLearnsItsClockOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() {
			_, err := startTogether(t.Context(), []*agent{{name: "lyon", in: near, out: newOutput(near)}}, anyVersion)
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

func anyVersion([]*agent) error { return nil }

func TestOlderAgentIsRefusedForARollCall(t *testing.T) {
	for rollCall, refused := range map[bool]bool{true: true, false: false} {
		r := &run{s: &Scenario{Turn: time.Second, RollCall: rollCall}}
		err := r.checkVersions([]*agent{{name: "lyon", version: 1}})
		if (err != nil) != refused || errors.Is(err, errNoFixedTurns) {
			t.Errorf("with roll_call %t: %v", rollCall, err)
		}
	}
}

func TestOlderAgentDoesNotStartWithFixedTurns(t *testing.T) {
	in, r := new(input), &run{s: &Scenario{Turn: time.Second}}
	older := &agent{name: "lyon", in: in, out: newOutput(strings.NewReader(`{"ready":true}`))}
	_, err := startTogether(t.Context(), []*agent{older}, r.checkVersions)
	if !errors.Is(err, errNoFixedTurns) || in.Len() > 0 {
		t.Errorf("got %v, and the agent read %q", err, in)
	}
}
