package egress

import (
	"context"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	"maille/node/egress/statemachine"
	"maille/node/egress/storage"
	"maille/node/feature"
	"maille/node/limits/overload"
	"maille/node/room/media"
	"maille/placement/state"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// bomb panics in the dependencies of a Service, when they are called from the function that it is armed for.
type bomb struct {
	monitor *fault.Monitor
	in      atomic.Pointer[string]
}

func newBomb() *bomb { return &bomb{monitor: fault.NewMonitor(slog.New(slog.DiscardHandler))} }

// arm causes one panic below the named function.
func (b *bomb) arm(function string) { b.in.Store(&function) }

func (b *bomb) trip() {
	if in := b.in.Load(); in != nil && strings.Contains(string(debug.Stack()), *in) && b.in.CompareAndSwap(in, nil) {
		panic("injected")
	}
}

func (b *bomb) configure(_ string, d *feature.Deps) {
	d.Faults, d.Raft, d.Log, d.Encoders = b.monitor, trippingRaft{d.Raft.(*member), b}, slog.New(trippingLog{b}), overload.NewEncoders(0)
}

type trippingRaft struct {
	*member
	bomb *bomb
}

func (r trippingRaft) State() *state.State { r.bomb.trip(); return r.member.State() }

type trippingLog struct{ *bomb }

func (l trippingLog) Enabled(context.Context, slog.Level) bool { l.trip(); return false }
func (trippingLog) Handle(context.Context, slog.Record) error  { return nil }
func (l trippingLog) WithAttrs([]slog.Attr) slog.Handler       { return l }
func (l trippingLog) WithGroup(string) slog.Handler            { return l }

// spoil overwrites the first chunk of a recording, which makes its reader log a warning.
func spoil(t *testing.T, n *member, id string) {
	disk, err := storage.OpenDisk(n.dir, id)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	names, err := disk.List(t.Context())
	if err == nil {
		err = disk.Put(t.Context(), names[0], []byte("spoiled"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// wantPanicked checks that a recording has ended with a file after one panic, and that no node runs it.
func (m *virtual) wantPanicked(b *bomb, id string) *livekit.EgressInfo {
	m.t.Helper()
	info := m.get("paris", id)
	if stopped := strings.HasPrefix(info.Details, statemachine.ReasonStopped.Details()); info.Status != livekit.EgressStatus_EGRESS_COMPLETE ||
		!stopped && info.Error != string(statemachine.ReasonPanic) {
		m.t.Errorf("after the panic: %v", info)
	}
	if n := b.monitor.Counts()["recording"]; n != 1 {
		m.t.Errorf("%d panics were counted", n)
	}
	var sent []string
	for name, n := range m.nodes {
		if sent = append(sent, n.sent()...); n.service.runner.job(id) != nil {
			m.t.Errorf("%s still runs the recording", name)
		}
	}
	if !slices.Contains(sent, "egress_ended EGRESS_COMPLETE") {
		m.t.Errorf("events: %v", sent)
	}
	return info
}

// A panic ends one recording. Another recording on the same node continues, and what was recorded is kept.
func TestPanicFailsOneRecording(t *testing.T) {
	for _, tc := range []struct {
		name   string
		inject func(m *virtual, b *bomb, id string)
	}{
		{"job", func(m *virtual, b *bomb, id string) {
			b.arm("(*job).publish")
			signal(m.node("lyon").service.runner.job(id).recordChanged)
		}},
		{"room callback", func(m *virtual, _ *bomb, _ string) {
			m.node("lyon").recorder.Load().Changed([]media.Recordable{{}}, nil)
		}},
		{"end of the job", func(m *virtual, b *bomb, id string) {
			b.arm("(*job).run")
			m.stop("paris", id)
		}},
		{"join", func(m *virtual, b *bomb, id string) {
			spoil(m.t, m.node("lyon"), id)
			b.arm("(*finisher).finish")
			m.stop("paris", id)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBomb()
			inConfiguredMesh(t, b.configure, func(m *virtual) {
				m.unserve("paris")
				time.Sleep(time.Second)
				sibling := m.record("lyon", "bob", "bob", nil)
				go m.speak("bob", speech(12*time.Second))
				id := m.record("lyon", "ann", "ann", nil)
				m.speak("ann", speech(6500*time.Millisecond))
				tc.inject(m, b, id)
				time.Sleep(5500 * time.Millisecond)
				m.stop("paris", sibling)
				time.Sleep(20 * time.Second)
				f := m.wantPanicked(b, id).FileResults[0]
				if _, err := os.Stat(f.Location); err != nil {
					m.t.Errorf("the file was not kept, or not salvaged: %v", f)
				}
				if got := m.get("paris", sibling); got.Status != livekit.EgressStatus_EGRESS_COMPLETE || got.FileResults[0].Duration < int64(11*time.Second) {
					m.t.Errorf("the other recording: %v", got)
				}
				if tc.name == "job" {
					m.wantEnded(endedComplete, endedIncomplete)
				}
			}, "lyon", "paris")
		})
	}
}

func TestPanicInEncoder(t *testing.T) {
	encoded.Need(t)
	b := newBomb()
	inConfiguredMesh(t, b.configure, func(m *virtual) {
		id := m.begin("paris", composite(&livekit.RoomCompositeEgressRequest{VideoOnly: true, FileOutputs: output(new(livekit.EncodedFileOutput))}))
		// The encoder logs that its directory is missing.
		if err := os.RemoveAll(m.node("paris").service.workspace.temp()); err != nil {
			m.t.Fatal(err)
		}
		b.arm("(*job).encode")
		m.speak("cleo", vp8(3*time.Second))
		m.stop("paris", id)
		time.Sleep(20 * time.Second)
		m.wantPanicked(b, id)
		if n := m.node("paris").service.deps.Encoders.InUse(); n != 0 {
			m.t.Errorf("%d encoders are in use", n)
		}
	}, "paris")
}

// A recording whose takeover panics is not continued by the next node.
func TestPanicInTakeover(t *testing.T) {
	b := newBomb()
	inConfiguredMesh(t, b.configure, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		b.arm("(*successor).takeOver(")
		m.fail("lyon")
		time.Sleep(20 * time.Second)
		m.wantPanicked(b, id)
		m.wantOffered(id, "1.ogg")
	}, "brest", "lyon", "paris")
}

func TestPanicDuringStart(t *testing.T) {
	b := newBomb()
	inConfiguredMesh(t, b.configure, func(m *virtual) {
		n := m.node("paris")
		n.tracks[0].Info = nil
		_, err := n.service.StartRecording(m.t.Context(), trackRequest("standup", "ann"))
		if n.tracks[0].Info = new(livekit.TrackInfo); status.Code(err) != codes.Internal || b.monitor.Counts()["recording"] != 1 {
			m.t.Errorf("started: %v", err)
		}
	}, "paris")
}

// The takeover loop restarts after a panic, and finds its orphans again.
func TestTakeoverLoopRestarts(t *testing.T) {
	b := newBomb()
	inConfiguredMesh(t, b.configure, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		b.arm("(*successor).candidates(")
		m.fail("lyon")
		time.Sleep(10 * time.Second)
		if m.node("paris").service.runner.job(id) == nil || b.monitor.Counts()["service"] != 1 {
			m.t.Errorf("no takeover after %v", b.monitor.Counts())
		}
	}, "lyon", "paris")
}
