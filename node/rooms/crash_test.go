package rooms

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/limits/rejection"
	"maille/node/limits/sizelimit"
	"maille/node/room"
	"maille/node/room/delivery"
	"maille/node/room/events"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// crashingEnv makes a room panic when one of its links changes.
type crashingEnv struct {
	room.Env
	rooms   *registry
	monitor *fault.Monitor
}

func (e *crashingEnv) Self() string                 { return "paris" }
func (e *crashingEnv) DataBudget() *delivery.Budget { return new(delivery.Budget) }

func (e *crashingEnv) Region() string          { return "paris" }
func (e *crashingEnv) Limits() sizelimit.Set   { return sizelimit.Set{} }
func (e *crashingEnv) Audio() config.Audio     { return config.Audio{} }
func (e *crashingEnv) Now() time.Time          { return time.Now() }
func (e *crashingEnv) Refuse(rejection.Reason) {}
func (e *crashingEnv) Faults() *fault.Monitor  { return e.monitor }
func (e *crashingEnv) Events() *events.Log     { return events.New(nil) }
func (e *crashingEnv) Crashed(r *room.Room)    { e.rooms.crashed(r) }
func (e *crashingEnv) Linked(string) bool      { panic("a bug") }

func TestRoomThatKeepsPanickingBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		env := &crashingEnv{monitor: fault.NewMonitor(log)}
		env.rooms = newRegistry(env, func() []string { return nil }, log)
		defer env.rooms.close(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
		open := func(name string) (*room.Room, error) {
			return env.rooms.get(&meshpb.Room{Name: name, Sid: "RM_" + name, Epoch: 1})
		}
		healthy, err := open("healthy")
		if err != nil {
			t.Fatal(err)
		}
		var opened []time.Duration
		for start := time.Now(); time.Since(start) < 10*time.Second; time.Sleep(100 * time.Millisecond) {
			if r, err := open("broken"); err == nil {
				opened = append(opened, time.Since(start))
				r.LinkChanged("lyon")
			}
		}
		const ms = time.Millisecond
		if want := []time.Duration{0, 100 * ms, 1100 * ms, 3100 * ms, 7100 * ms}; !slices.Equal(opened, want) {
			t.Errorf("opened at %v, want %v", opened, want)
		}
		if n := env.monitor.Counts()["room"]; healthy.Info() == nil || n != 5 {
			t.Errorf("%d panics, and the other room is %v", n, healthy.Info())
		}
	})
}
