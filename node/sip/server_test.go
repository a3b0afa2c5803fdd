package sip

import (
	"testing"
	"testing/synctest"
	"time"
)

// A request that sipgo is still handling when the ports close must find the closed socket, or sipgo opens another one.
func TestClosedSocketOutlastsRequestsInFlight(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		synctest.Wait()
		service := s.node.Service
		service.mu.Lock()
		v := service.server
		v.close()
		service.server = nil
		service.mu.Unlock()
		socket := func() error {
			_, err := v.agent.TransportLayer().GetConnection("udp", v.udp.String())
			return err
		}
		synctest.Wait()
		check(t, socket())
		if time.Sleep(2 * closeGrace); socket() == nil {
			t.Error("sipgo still has the socket")
		}
	})
}
