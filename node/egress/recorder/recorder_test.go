package recorder

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/egress/storage"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
)

type panickingStore struct{ storage.Memory }

func (*panickingStore) Put(context.Context, string, []byte) error { panic("injected") }

// After a panic in either of its goroutines, a Recorder fails its unit and can still be stopped.
func TestPanicFailsTheUnit(t *testing.T) {
	for name, cfg := range map[string]Config{
		"reader": {Store: new(storage.Memory), OnStart: func(time.Time) { panic("injected") }},
		"writer": {Store: new(panickingStore), OnStart: func(time.Time) {}, Live: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg.Now, cfg.Log = time.Now, slog.New(slog.DiscardHandler)
			monitor := fault.NewMonitor(cfg.Log)
			cfg.Unit = monitor.Unit(fault.Recording, nil)
			source := track.New("TR_ann", relay.Audio, "audio/opus")
			defer source.Close()
			r := Start(cfg)
			r.Record(Scene{Sources: []Source{{Sid: "TR_ann", Track: source}}})
			for seq := range uint16(2 * queueSize * liveChunkDuration / time.Second) { // enough to fill the writer's queue
				time.Sleep(time.Second)
				p := relay.NewPacket()
				p.Seq, p.Timestamp, p.SSRC, p.Arrived, p.FrameStart = seq, uint32(seq)*48000, 1, relay.Now(), true
				p.Payload = append(p.Buffer()[:0], 0xf8, 0xff, 0xfe)
				source.Push(p)
			}
			r.Stop(t.Context(), time.Now())
			if n := monitor.Counts()["recording"]; n != 1 || !cfg.Unit.Failed() {
				t.Errorf("%s: %d panics were counted", name, n)
			}
		})
	}
}
