package egress

import (
	"time"

	"maille/node/egress/file"
	"maille/node/egress/recorder"
)

// A recording with live outputs is paused at its input: it reads no track and has no tile. Its outputs therefore stay
// connected, with the background and silence, and nothing is left in an encoder or a queue.

// PauseLiveFor sets the function that says for how long, at least, the live outputs of a room must be paused. It is
// asked before such a recording enters its room and at every tick, and must not block. Call PauseLiveFor before Start.
func (s *Service) PauseLiveFor(pause func(room string) time.Duration) { s.workspace.pause = pause }

// CheckPauses asks that function now, for this node's recordings of the selected rooms. It returns the IDs of those
// that are paused.
func (s *Service) CheckPauses(selects func(room string) bool) (paused []string) {
	s.runner.mu.Lock()
	defer s.runner.mu.Unlock()
	for id, j := range s.runner.jobs {
		if selects(j.room) && j.checkPause() {
			paused = append(paused, id)
		}
	}
	return paused
}

// checkPause reports whether the job is paused. It is safe to call from any goroutine.
func (j *job) checkPause() bool {
	if j.workspace.pause == nil || !j.plan.Live.Any() {
		return false
	}
	return j.roomState.pause(j.workspace.pause(j.room), time.Now(), j.recorder)
}

// pause extends the pause to at least d from now, or ends one that is over. It reports whether the input is paused.
func (r *roomState) pause(d time.Duration, now time.Time, to *recorder.Recorder) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if until := now.Add(d); d > 0 && until.After(r.pausedUntil) {
		r.pausedUntil = until
	}
	if paused := now.Before(r.pausedUntil); paused != r.paused {
		r.paused = paused
		r.log.Info("changing the pause of the live outputs", "paused", paused)
		to.Record(r.scene())
	}
	return r.paused
}

// send passes the scene to the recorder. It does so under the lock, so that a scene cannot overtake a pause.
func (r *roomState) send(to *recorder.Recorder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	to.Record(r.scene())
}

// scene returns what the recorder may read. The caller must hold mu.
func (r *roomState) scene() recorder.Scene {
	s := r.latest
	if r.paused {
		if s.Sources = nil; r.plan.Composite() {
			s.Participants = []file.Participant{} // nil would keep the tiles
		}
	}
	return s
}
