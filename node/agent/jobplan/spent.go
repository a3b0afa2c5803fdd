package jobplan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// unacceptedTimeout is how long a dispatch must have waited for a worker before a repetition can replace it. A backend
// that dispatches faster than its workers accept is refused instead.
const unacceptedTimeout = time.Minute

// Spent returns those of a room's stored dispatches that may be removed to make way for next, in that order:
//
//   - those that were deleted, or whose jobs have all finished, oldest first
//   - those that next repeats and no worker has accepted. La Suite Meet creates a dispatch for every viewer of subtitles,
//     whether or not a worker is running, and deletes none.
func Spent(configured, stored []*livekit.AgentDispatch, runs []*meshpb.AgentRun, next *livekit.AgentDispatch, now time.Time) []*livekit.AgentDispatch {
	accepted := make(map[string][]*meshpb.AgentRun) // by dispatch ID
	pending := make(map[string]bool)
	for _, run := range runs {
		if id := run.Job.DispatchId; run.Job.State.Status == livekit.JobStatus_JS_PENDING {
			pending[id] = true
		} else {
			accepted[id] = append(accepted[id], run)
		}
	}
	var done, repeated []*livekit.AgentDispatch
	for _, d := range slices.SortedFunc(slices.Values(stored), ByAge) {
		// A dispatch with jobs for participants starts another whenever a participant joins.
		continues := func(run *meshpb.AgentRun) bool {
			return run.Job.Type != livekit.JobType_JT_ROOM || !finished(run, d.RestartPolicy)
		}
		switch {
		case slices.ContainsFunc(configured, func(c *livekit.AgentDispatch) bool { return c.Id == d.Id }):
			// The entry overrides the room's settings.
		case d.State.GetDeletedAt() != 0, len(accepted[d.Id]) > 0 && !pending[d.Id] && !slices.ContainsFunc(accepted[d.Id], continues):
			done = append(done, d)
		case len(accepted[d.Id]) == 0 && repeats(next, d) && now.Sub(time.Unix(0, d.State.GetCreatedAt())) >= unacceptedTimeout:
			repeated = append(repeated, d)
		}
	}
	return append(done, repeated...)
}

// ByAge orders dispatches oldest first.
func ByAge(a, b *livekit.AgentDispatch) int {
	return cmp.Compare(a.State.GetCreatedAt(), b.State.GetCreatedAt())
}

func repeats(a, b *livekit.AgentDispatch) bool {
	return a.AgentName == b.AgentName && a.Deployment == b.Deployment && a.Metadata == b.Metadata &&
		a.RestartPolicy == b.RestartPolicy && maps.Equal(a.Attributes, b.Attributes)
}
