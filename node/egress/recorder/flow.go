package recorder

import (
	"time"

	"maille/node/egress/timeline"
	"maille/relay"
)

// flowTimeout is how recently media must have arrived for a participant's departure to count as voluntary, and how
// late a poll may be before the recorder counts as frozen. A silent microphone still sends a packet every 400 ms.
const flowTimeout = time.Second

// flow tells the times in which there was nothing to record from those in which media was lost. Its times are by
// relay.Now.
type flow struct {
	// last is when media last arrived, or was last not expected. known is false before that, as after a takeover.
	last  time.Duration
	known bool
	idle  timeline.Spans // since the start of the current chunk
}

func (f *flow) received(at time.Duration) { f.last, f.known = max(f.last, at), true }

// observe notes the state at a poll. A participant who disappears while no media arrives may be behind a partition, so
// that absence counts as a loss.
func (f *flow) observe(now time.Duration, expectsMedia, present bool) {
	continuous := f.known && now-f.last <= flowTimeout
	if expectsMedia || !present && !continuous {
		return
	}
	idle := timeline.Span{From: now, To: now}
	if continuous {
		idle.From = min(f.last, now)
	}
	f.idle.Add(idle, 0)
	f.received(now)
}

// expectsMedia reports whether any source must send without interruption. A screen can be still, and the audio of a
// composite arrives only while it is among the loudest. A participant who was lost may be sending to another node.
func (r *Recorder) expectsMedia() bool {
	for _, in := range r.inputs {
		intermittent := in.ScreenShare || in.LevelOnly || r.cfg.Loudest && in.Track.Kind() == relay.Audio
		if !in.Muted && !in.skipped && !intermittent {
			return true
		}
	}
	return r.scene.Lost
}
