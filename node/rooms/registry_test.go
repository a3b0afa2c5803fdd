package rooms

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"maille/node/config"
	"maille/node/limits/sizelimit"
	"maille/node/room"
	"maille/node/room/delivery"
	"maille/node/room/events"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// blockingEnv is a room.Env that can block a room's event loop. While on is true, it blocks until gate is closed.
type blockingEnv struct {
	room.Env
	gate chan struct{}
	on   atomic.Bool
}

func (s *blockingEnv) DataBudget() *delivery.Budget { return new(delivery.Budget) }

func (s *blockingEnv) Region() string         { return "paris" }
func (s *blockingEnv) Limits() sizelimit.Set  { return sizelimit.Set{} }
func (s *blockingEnv) Audio() config.Audio    { return config.Audio{} }
func (s *blockingEnv) Now() time.Time         { return time.Now() }
func (s *blockingEnv) Faults() *fault.Monitor { return nil }
func (s *blockingEnv) Events() *events.Log    { return events.New(nil) }
func (s *blockingEnv) Self() string {
	if s.on.Load() {
		<-s.gate
	}
	return "paris"
}

// A blocked room does not block find.
func TestFindWhileARoomIsBlocked(t *testing.T) {
	env := &blockingEnv{gate: make(chan struct{})}
	rs := newRegistry(env, func() []string { return nil }, slog.New(slog.DiscardHandler))
	record := func(name string) *meshpb.Room {
		return &meshpb.Room{Name: name, Sid: "RM_" + name, Epoch: 1, Serving: map[string]*meshpb.NodeList{"paris": {Nodes: []string{"paris"}}}}
	}
	busy, err := rs.get(record("busy"))
	if err != nil {
		t.Fatal(err)
	}
	env.on.Store(true)
	filled := make(chan struct{})
	go func() {
		defer close(filled)
		for range 2000 { // more than a room's inbox holds
			busy.Place(record("busy"))
		}
	}()
	placed := make(chan struct{})
	go func() {
		defer close(placed)
		for range 2000 {
			rs.placed(record, []string{"busy"})
		}
	}()
	found := make(chan struct{})
	go func() {
		defer close(found)
		for range 2000 {
			time.Sleep(time.Microsecond)
			rs.find("other")
		}
	}()
	select {
	case <-found:
	case <-time.After(time.Minute):
		t.Error("the blocked room blocks find")
	}
	env.on.Store(false)
	close(env.gate)
	<-filled
	<-placed
	<-found
	rs.close(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
}
