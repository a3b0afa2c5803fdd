package egress

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/statemachine"
	"maille/node/room/events"
	"maille/node/util/redact"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// registry reads and writes the records of all recordings in the cluster, and sends their webhook events.
type registry struct {
	*env
	tables
	topology *topology
	created  time.Time // when this node started
}

// emit sends a webhook event to backends.
func (r *registry) emit(event string, rec *meshpb.Recording, info *livekit.EgressInfo) {
	r.emitAs(event, "", rec, info)
}

// repeat sends the current state of a recording again, after this node has sent a state that turned out to be wrong.
// Backends act on egress_ended, so they only get another one if the wrong event was one.
func (r *registry) repeat(id string, sentEnd bool) {
	rec, info := r.getWithCredentials(id)
	if info == nil {
		return
	}
	event := "egress_updated"
	if ended(info) && sentEnd {
		event = "egress_ended"
	}
	r.emitAs(event, fmt.Sprint(" repeated by ", r.cluster.Self(), " in term ", rec.Term), rec, info)
}

// emitAs is like emit. Backends drop an event as a duplicate unless its state or its variant differs.
func (r *registry) emitAs(event, variant string, rec *meshpb.Recording, info *livekit.EgressInfo) {
	files := r.results(rec, info)
	info = redact.ExceptWebhooks(info) // package webhook redacts these in the body
	files.show(rec, info)
	if event == "egress_ended" && variant == "" {
		r.counters.endings[endingOf(info)].Add(1)
	}
	state := info.Status.String() + variant
	if ended(info) && rec.Term > 0 { // or a backend would drop it as a duplicate of another node's, earlier result
		state += fmt.Sprint(" ", rec.Term, " ", rec.Node)
	}
	for _, stream := range info.StreamResults {
		state += fmt.Sprint(stream.Status, stream.StartedAt > 0, stream.Retries)
	}
	r.deps.Events.Publish(&livekit.WebhookEvent{Event: event, Id: events.ID(event, info.EgressId+state), EgressInfo: info})
}

// endTime returns an upper bound on the end time of a failed node's recording, or the zero time if the recording should
// continue. The failed node may be this node before a restart.
func (r *registry) endTime(rec *meshpb.Recording, info *livekit.EgressInfo) time.Time {
	room, failed := r.topology.room(info.RoomName), r.topology.lastAlive(rec, r.created)
	switch o := r.lastCommand(info.EgressId); {
	case info.EndedAt > 0:
		return time.Unix(0, info.EndedAt)
	case o.GetStop():
		return time.Unix(0, min(o.AtNs, failed.UnixNano()))
	case room == nil || room.Epoch != rec.RoomEpoch:
		return failed
	}
	return time.Time{}
}

// cutTime returns the Unix time after which a recording's files must have no media, or 0 if there is none.
func (r *registry) cutTime(rec *meshpb.Recording, id string) int64 {
	current, _ := r.recordings.Get(id)
	cut := cmp.Or(rec.CutNs, current.GetCutNs())
	if o := r.lastCommand(id); cut == 0 && o.GetStop() {
		return o.AtNs
	}
	return cut
}

// addFiles lists files whatever the recording's record says, and whichever node writes it next.
func (r *registry) addFiles(id string, files results) error {
	rec, info := r.getWithCredentials(id)
	for _, f := range files {
		sum := sha256.Sum256(fmt.Append(nil, f.Location, f.StartedNs, f.Size, f.Revision, f.Node))
		if err := r.separateFiles.Put(fmt.Sprintf("%s/%x", id, sum[:8]), f); err != nil {
			return err
		}
		i := slices.Index(info.GetFileResults(), fileStartedAt(info, f.StartedNs))
		if f.Extra || i < 0 || info.FileResults[i].Filename != "" {
			continue
		}
		// An active recording's current file is not finished, unless this node has just handed it over.
		if ended(info) || i < currentFile(rec, info) || onlyOn(rec, i) == r.cluster.Self() {
			if err := r.lateFiles.Put(lateFileID(id, r.cluster.Self(), i), fileInfoOf(f)); err != nil {
				return err
			}
		}
	}
	if _, listed := r.recordings.Get(id); listed || info == nil || len(files) == 0 {
		return nil
	}
	var err error // the record has expired while the node with these files was down
	if rec.Info, err = proto.Marshal(redacted(info)); err == nil {
		err = r.put(rec, info)
	}
	return err
}

// checkOrphaned returns an error if a recording has ended or been taken over since rec was read. That can happen
// because opening the storage for a takeover can take seconds.
func (r *registry) checkOrphaned(rec *meshpb.Recording, id string) error {
	switch now, info := r.get(id); {
	case info == nil || ended(info):
		return errors.New("it has ended")
	case now.Term != rec.Term || r.topology.runsElsewhere(now.Node):
		return errors.New("another node runs it")
	}
	return nil
}

// failOrphan ends a recording that runs on no node, without reading its media.
func (r *registry) failOrphan(rec *meshpb.Recording, why statemachine.Reason, message string) {
	if r.checkOrphaned(rec, infoOf(rec).GetEgressId()) != nil {
		return
	}
	rec = proto.CloneOf(rec)
	rec.Term++
	r.fail(rec, why, message)
}

// fail ends a recording that has no working job. Unless another job may still build its file, fail announces the failure,
// and leaves the chunks to the salvager.
func (r *registry) fail(rec *meshpb.Recording, why statemachine.Reason, message string) {
	info, now := r.describe(rec), r.topology.clockOf(rec).Now().UnixNano()
	if why.IsFault() && len(info.FileResults) > 0 && mayRetry(rec) {
		r.interrupt(rec, info, why)
		return
	}
	info.Status, info.Error, info.Details, info.UpdatedAt = livekit.EgressStatus_EGRESS_FAILED, message, why.Details(), now
	if info.EndedAt == 0 {
		info.EndedAt = cmp.Or(r.cutTime(rec, info.EgressId), now)
	}
	for _, stream := range append(info.GetStream().GetInfo(), info.StreamResults...) {
		if stream.Status == livekit.StreamInfo_ACTIVE {
			stream.Status, stream.EndedAt = livekit.StreamInfo_FAILED, now
		}
	}
	rec.CutNs = r.cutTime(rec, info.EgressId)
	r.topology.stamp(rec, r.topology.clockOf(rec))
	rec.Node, rec.Unannounced, rec.BeatNs = r.cluster.Self(), false, now
	r.saveLeftover(rec, info)
	var err error
	if rec.Info, err = proto.Marshal(redacted(info)); err == nil {
		err = r.put(rec, info)
	}
	if err != nil {
		r.log.Warn("failed to publish recording state to the cluster", "egress", info.EgressId, "err", err)
		return
	}
	r.emit("egress_ended", rec, info)
	r.log.Warn("recording failed", "room", info.RoomName, "egress", info.EgressId, "err", message)
}

// saveLeftover saves an ended recording together with its storage credentials, so that its leftover chunks can be
// salvaged and deleted later.
func (r *registry) saveLeftover(rec *meshpb.Recording, info *livekit.EgressInfo) {
	out := proto.CloneOf(rec)
	var err error
	if out.Info, err = proto.Marshal(info); err == nil {
		err = r.leftovers.Put(info.EgressId, out)
	}
	if err != nil {
		r.log.Warn("failed to schedule recording for cleanup; delete its chunks manually", "egress", info.EgressId, "err", err)
	}
}

// getWithCredentials returns an active or ended recording, including its storage credentials if they are still needed.
func (r *registry) getWithCredentials(id string) (*meshpb.Recording, *livekit.EgressInfo) {
	rec, info := r.get(id)
	left, ok := r.leftovers.Get(id)
	saved := r.describe(left)
	switch {
	case !ok || saved == nil:
	case info == nil: // the record has expired
		return left, saved
	case ended(info):
		info.Request = saved.Request
	}
	return rec, info
}
