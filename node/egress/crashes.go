package egress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/storage"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// A recording can end its node's process in ways that cannot be recovered from, such as running out of memory. Failover
// would then take down one node after another, so the code in this file counts the nodes that die with a recording.

const (
	// maxRecentCrashes is the number of nodes that may die with a recording in short succession. The first can be a
	// coincidence.
	maxRecentCrashes = 2
	// healthyInterval is how long a node must record, or wait for storage, before the earlier crashes count as unrelated
	// to the recording. Time spent building the file does not count, because the next node would repeat the same work.
	healthyInterval = 3 * time.Minute
	// maxCrashes ends a recording that takes longer than healthyInterval to kill a node.
	maxCrashes = 4
	// attemptTimeout is how long a takeover waits for its attempt to be committed. Peers receive the attempt within
	// this time even without a quorum.
	attemptTimeout = 150 * time.Millisecond
)

// tooManyCrashes reports whether a recording must not continue.
func tooManyCrashes(rec *meshpb.Recording) bool {
	return rec.RecentCrashes >= maxRecentCrashes || rec.Crashes >= maxCrashes
}

// hopeless reports whether maxRecentCrashes more nodes have died since, so that none may read the media again.
func hopeless(rec *meshpb.Recording) bool {
	return rec.RecentCrashes >= 2*maxRecentCrashes || rec.Crashes >= maxCrashes+maxRecentCrashes
}

func crashesError(rec *meshpb.Recording, info *livekit.EgressInfo) string {
	return fmt.Sprintf("%d nodes died while they ran this recording, so it is not continued; "+
		"any chunks stay in .unfinished/%s for %d days", rec.Crashes, info.EgressId, chunkRetention/(24*time.Hour))
}

// withCrashes returns a copy of an orphan's record whose counts include its owner, unless the owner released it, and
// the nodes that died while taking it over.
func (s *successor) withCrashes(rec *meshpb.Recording, id string) *meshpb.Recording {
	var died uint32
	if rec.Node != "" {
		died++
	}
	for _, row := range s.registry.attempts.List(id + "/") {
		if row.Value.Term == rec.Term && !s.topology.runsElsewhere(row.Value.Node) {
			died += row.Value.Crashes
		}
	}
	out := proto.CloneOf(rec)
	out.RecentCrashes, out.Crashes = rec.RecentCrashes+died, rec.Crashes+died
	return out
}

func (s *successor) attemptID(id string) string { return id + "/" + s.cluster.Self() }

// noteAttempt tells the cluster that this node is about to read an orphan's media. The recording's own record is only
// written once the takeover has succeeded, which is too late if the takeover kills the node. A successful takeover
// raises the term, which makes the attempt obsolete. After a failed one, the caller deletes it.
func (s *successor) noteAttempt(ctx context.Context, rec *meshpb.Recording, id string) {
	attempt := &meshpb.Recording{Node: s.cluster.Self(), Term: rec.Term, Crashes: 1}
	if before, ok := s.registry.attempts.Get(s.attemptID(id)); ok && before.Term == rec.Term {
		attempt.Crashes += before.Crashes
	}
	if err := s.registry.attempts.Put(s.attemptID(id), attempt); err != nil {
		s.log.Warn("failed to store a takeover attempt", "egress", id, "err", err)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	s.registry.attempts.AwaitCommit(ctx, s.attemptID(id))
}

// forgetCrashes resets the count of recent crashes once the job has been healthy for long enough.
func (j *job) forgetCrashes() {
	if j.info.Status >= livekit.EgressStatus_EGRESS_ENDING && j.storageErr.Load() == nil {
		j.healthySince = time.Now()
	} else if time.Since(j.healthySince) >= healthyInterval {
		j.record.RecentCrashes = 0
	}
}

// guard runs the part of a salvage that reads media. For a recording that may have killed its nodes, the whole cluster
// gets maxRecentCrashes attempts, because every node that has its chunks would otherwise try.
func (f *finisher) guard(ctx context.Context, build func() error) error {
	if tooManyCrashes(f.rec) {
		prefix, attempts := f.info.EgressId+"/salvage/", f.registry.attempts
		if hopeless(f.rec) || attempts.CountUnder(prefix) >= maxRecentCrashes {
			return errPostponed
		}
		id := prefix + f.writer
		if err := attempts.PutFor(id, &meshpb.Recording{Node: f.env.cluster.Self()}, leftoverTTL); err != nil {
			return err
		}
		defer attempts.Delete(id)
		committing, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		attempts.AwaitCommit(committing, id)
	}
	set := chunkSetName(f.info.EgressId, f.file)
	return countAttempt(ctx, f.workspace.dir, set, func() error { return f.try(build) })
}

// attemptsFile is stored beside the chunks, and holds the number of salvage attempts that crashed or are in progress.
// The leading dot hides it from the list of chunks.
const attemptsFile = ".attempts"

// countAttempt calls salvage, unless that has crashed maxRecentCrashes times for the named chunks. The attempt is
// written to disk first, so that it counts even if it ends the process.
func countAttempt(ctx context.Context, dir, chunks string, salvage func() error) error {
	disk, err := storage.OpenDisk(dir, chunks)
	if err != nil {
		return err
	}
	defer disk.Close()
	var crashed int
	switch r, err := disk.Get(ctx, attemptsFile); {
	case err == nil:
		text, _ := io.ReadAll(r)
		_ = r.Close()
		crashed, _ = strconv.Atoi(string(text))
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if crashed >= maxRecentCrashes {
		return fmt.Errorf("%d attempts have crashed; delete .unfinished/%s/%s and restart the node to retry", crashed, chunks, attemptsFile)
	}
	if err := disk.Put(ctx, attemptsFile, []byte(strconv.Itoa(crashed+1))); err != nil {
		return err
	}
	if err = salvage(); !errors.Is(err, fault.ErrPanic) {
		err = errors.Join(err, disk.Put(ctx, attemptsFile, []byte(strconv.Itoa(crashed))))
	}
	return err
}
