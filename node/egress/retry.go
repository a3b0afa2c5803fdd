package egress

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/statemachine"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/backoff"
)

// A backend takes EGRESS_FAILED as final, and ignores a file that is stored later. So a recording whose chunks may still
// become a file is released instead, and the nodes take turns at building it.

// maxBuilds limits the attempts to store a file. With buildBackoff, they take 43 minutes. La Suite Meet cannot record
// the room again until then, unless it has stopped the recording itself.
const maxBuilds = 10

var buildBackoff = backoff.Exponential{Initial: 5 * time.Second, Max: time.Hour}

// mayRetry reports whether another attempt follows if the present one fails.
func mayRetry(rec *meshpb.Recording) bool { return rec.FailedBuilds+1 < maxBuilds && !hopeless(rec) }

// retry leaves a recording whose file could not be stored to the next node, which may be this one.
func (j *job) retry(ctx context.Context, cause error) {
	j.log.Warn("failed to store recording; will retry", "err", cause)
	j.record.FailedBuilds++
	j.info.Error = "the file could not be stored and will be retried: " + cause.Error()
	j.release(ctx)
}

// interrupt ends the media of a recording that has no working job, and releases it. The next node only builds its file.
func (r *registry) interrupt(rec *meshpb.Recording, info *livekit.EgressInfo, why statemachine.Reason) {
	info.EndedAt = cmp.Or(info.EndedAt, r.cutTime(rec, info.EgressId), r.topology.lastAlive(rec, time.Now()).UnixNano())
	info.Details = cmp.Or(info.Details, why.Details())
	clock := r.topology.clockOf(rec)
	r.topology.stamp(rec, clock)
	rec.Node, rec.BeatNs = "", clock.Now().UnixNano()
	rec.FailedBuilds++
	var err error
	if rec.Info, err = proto.Marshal(info); err == nil {
		err = r.put(rec, info)
	}
	if err != nil {
		r.log.Warn("failed to publish recording state to the cluster", "egress", info.EgressId, "err", err)
		return
	}
	r.log.Warn("recording was interrupted", "room", info.RoomName, "egress", info.EgressId, "why", why)
}
