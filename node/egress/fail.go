package egress

import (
	"context"

	"maille/node/egress/statemachine"
)

// abandon ends a job whose run method has panicked. The job's state may be corrupt, so the next record is derived from
// the stored one.
func (j *job) abandon(ctx context.Context) {
	j.shutDown()
	_ = j.unit.Do(func() { j.settle(ctx, settleTimeout) })
	_ = j.unit.Do(func() { _ = j.store.Close() })
	rec, info := j.registry.get(j.info.EgressId)
	switch {
	case info == nil || ended(info) || claimOf(rec, info).Beats(j.claim(false)):
	case rec.Term == j.record.Term:
		j.registry.fail(rec, statemachine.ReasonPanic, string(statemachine.ReasonPanic))
	default: // the job had not written its record yet
		j.registry.failOrphan(rec, statemachine.ReasonPanic, string(statemachine.ReasonPanic))
	}
}

// shutDown leaves the room and stops the job's goroutines and ffmpeg processes. The job may be only partly started, and
// a panic in one step does not skip the others.
func (j *job) shutDown() {
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	for _, step := range []func(){
		func() { j.leave() },
		func() {
			if j.recorder != nil {
				ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
				defer cancel()
				j.recorder.Stop(ctx, j.clock.Now())
			}
		},
		func() { j.composition.close() },
		func() { _ = j.live.close(canceled) },
		j.releaseEncoder,
	} {
		_ = j.unit.Do(step)
	}
}
