package sip

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
)

// wantFailures checks how many calls have failed, all for the given cause.
func (n *testNode) wantFailures(cause failure, count uint64) {
	n.t.Helper()
	synctest.Wait()
	var want [numFailures]uint64
	if want[cause] = count; n.Stats().Failures != want {
		n.t.Errorf("failures by %v: %v, want %v", failureLabels, n.Stats().Failures, want)
	}
}

func TestJoinFailuresAreCountedOncePerCall(t *testing.T) {
	for _, tt := range []struct {
		name, room, pin string
		want            uint64
	}{
		{"no quorum", "unavailable", "42", 1},
		{"full meeting", "full", "42", 0},
		{"wrong PIN", "unavailable", "43", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				n := f.start("paris", withPorts)
				n.mustCall("CreateSIPDispatchRule", ruleJSON(tt.room, "42", ""))
				f.newPhone(n, 0, 0).dial(pcmu, tt.pin)
				time.Sleep(2*joinRetryInterval + time.Second)
				n.wantFailures(joinFailed, tt.want)
			})
		})
	}
}

func TestOutboundFailuresBlameOnlyTheTrunk(t *testing.T) {
	const silence = 0
	for status, want := range map[int]uint64{
		silence: 1, sip.StatusServiceUnavailable: 1, sip.StatusProxyAuthRequired: 1,
		sip.StatusBusyHere: 0, sip.StatusNotFound: 0, sip.StatusRinging: 0,
	} {
		runStage(t, func(t *testing.T, s *stage) {
			p := s.peer("UDP", trunkAddr)
			c, result := s.dialOut(trunkAddr, "UDP")
			if invite := p.expect("INVITE"); status != silence {
				p.respond(invite, status)
			}
			if status == sip.StatusRinging {
				time.Sleep(time.Second)
				c.cancel(errOver)
			}
			if <-result == nil {
				t.Errorf("status %d: the call was answered", status)
			}
			s.node.wantFailures(trunkFailed, want)
		})
	}
}

func TestCallWithoutAudioIsCounted(t *testing.T) {
	runStage(t, func(_ *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		p.invite(newLeg())
		p.expectWithin(firstPacketTimeout-time.Second, "nothing")
		s.node.wantFailures(noAudio, 0)
		p.expectWithin(3*time.Second, "nothing")
		s.node.wantFailures(noAudio, 1)
	})
}
