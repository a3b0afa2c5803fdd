package egress

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/statemachine"
	"maille/proto/livekit"
)

// pollInterval is how often a job polls for changes that trigger no notification, such as a late upload or a new
// segment.
const pollInterval = time.Second

// publish updates the recording's record in the store, and reports whether the job still owns the recording.
func (j *job) publish() bool {
	ending, grace := j.info.Status == livekit.EgressStatus_EGRESS_ENDING, uploadGracePeriod
	if ending {
		grace = 0
		j.info.Error = ""
		switch err := j.storageErr.Load(); {
		case err == &errContested:
			j.info.Error = errContested.Error()
		case err != nil:
			j.info.Error = "the file is waiting for storage and will be retried: " + (*err).Error()
		}
	}
	j.describe()
	j.copyRegions()
	j.forgetCrashes()
	if first := j.roomState.firstTrack(); first != nil && j.record.FirstTrack == nil {
		j.record.FirstOwner = first.Owner
		j.record.FirstTrack, _ = proto.Marshal(&livekit.TrackInfo{Sid: first.Info.Sid, Type: first.Info.Type, Source: first.Info.Source}) // the publisher chooses the size of the rest
	}
	if j.record.OriginNs > 0 && j.ended.IsZero() {
		j.setLocalOnly(j.store.Local(grace))
	}
	owner, err := j.write()
	if err != nil {
		j.log.Warn("failed to publish recording state to the cluster", "err", err)
	}
	return owner
}

// describe updates what backends see of the outputs.
func (j *job) describe() {
	j.live.describe(j.info, j.record.Term)
	trimStreams(j.info)
	j.nameFile()
}

// maxStreamResults limits the streams that a record lists, because each UpdateStream call can add some.
const maxStreamResults = 50

// trimStreams drops the oldest streams that have ended, until at most maxStreamResults are left.
func trimStreams(info *livekit.EgressInfo) {
	excess := len(info.StreamResults) - maxStreamResults
	if excess <= 0 {
		return
	}
	info.StreamResults = slices.DeleteFunc(info.StreamResults, func(s *livekit.StreamInfo) bool {
		drop := excess > 0 && s.Status != livekit.StreamInfo_ACTIVE
		if drop {
			excess--
		}
		return drop
	})
	if legacy := info.GetStream(); legacy != nil {
		legacy.Info = info.StreamResults
	}
}

// write stores the job's record if it differs from the stored one, either because the job has changed or because
// another node has overwritten it. If the stored record wins the conflict, write sets j.superseded and stops writing.
func (j *job) write() (owner bool, err error) {
	stored, _ := j.registry.recordings.Get(j.info.EgressId)
	if theirs := infoOf(stored); theirs != nil && claimOf(stored, theirs).Beats(j.claim(ended(j.info))) {
		if j.outlasts(theirs) {
			j.record.Term = stored.Term + 1
		} else {
			j.superseded = true
		}
	}
	if j.superseded {
		return false, nil
	}
	info := j.info
	if ended(info) {
		info = redacted(info)
	}
	if j.record.Info, err = (proto.MarshalOptions{Deterministic: true}).Marshal(info); err != nil {
		return true, err
	}
	j.topology.stamp(j.record, j.clock)
	if j.record.BeatNs = stored.GetBeatNs(); proto.Equal(j.record, stored) {
		return true, nil
	}
	j.record.BeatNs = j.clock.Now().UnixNano()
	return true, j.registry.put(j.record, info)
}

// outlasts reports whether another node ended the recording because it saw no participants or took this node for dead,
// while this job is still recording them. That node was cut off from the meeting, so its decision must not end the recording.
func (j *job) outlasts(theirs *livekit.EgressInfo) bool {
	mistaken := theirs.Details == statemachine.ReasonEmpty.Details() || theirs.Details == statemachine.ReasonCrashes.Details()
	return mistaken && j.info.Status < livekit.EgressStatus_EGRESS_ENDING && j.roomState.occupied()
}

// notify publishes the recording's state to the cluster and sends a webhook event, unless the job is superseded.
func (j *job) notify(event string) {
	j.info.UpdatedAt = j.clock.Now().UnixNano()
	if j.publish() {
		j.registry.emit(event, j.record, j.info)
	}
}

// copyRegions copies the regions of the job's room into its record, where they outlive the room. A token can narrow
// them while the room is open.
func (j *job) copyRegions() {
	if room := j.topology.room(j.info.RoomName); room != nil && room.Epoch == j.record.RoomEpoch {
		j.record.Regions = room.Settings.GetAllowedRegions()
	}
}
