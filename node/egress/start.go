package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/lifecycle"
	"maille/node/egress/plan"
	"maille/node/egress/storage"
	"maille/node/room/sid"
	"maille/node/webhook"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// beginMethod asks a node to start a recording.
const beginMethod cluster.Method[*livekit.EgressInfo, *livekit.EgressInfo] = "BeginRecording"

// visibilityTimeout is how long StartRecording waits for a recording started on another node to be replicated to this
// one, so that the caller can list and stop it here. If the link has failed, the recording arrives later.
const visibilityTimeout = time.Second

// StartRecording starts a recording on the first candidate that accepts it, and returns its state. info must contain
// the request and the room name. Errors are gRPC status errors.
func (s *Service) StartRecording(ctx context.Context, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	if err := plan.Check(info); err != nil {
		return nil, err
	}
	if err := plan.CheckRouteSupport(info, s.deps.Raft.State().Format()); err != nil {
		return nil, err
	}
	if err := webhook.Confine(ctx, info, s.deps.Keys, s.deps.Config.Current().Scopes); err != nil {
		return nil, err
	}
	if err := webhook.Check(info, s.deps.Keys); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if info.RoomName == "" {
		return nil, status.Error(codes.InvalidArgument, "room_name is missing")
	}
	record := s.room(info.RoomName)
	if record == nil {
		return nil, status.Errorf(codes.NotFound, "requested room does not exist: %q", info.RoomName)
	}
	if err := s.checkQuotas(info.RoomName, 100); err != nil {
		return nil, err
	}
	info.EgressId, info.RoomId = sid.New("EG_"), record.Sid
	info.SourceType = livekit.EgressSourceType_EGRESS_SOURCE_TYPE_SDK
	var failed error
	serving, extra := s.candidates(record)
	for i, node := range append(serving, extra...) {
		if i >= len(serving) && status.Code(failed) != codes.Unavailable && !lacksFFmpeg(failed) { // another node would not help
			break
		}
		out, err := beginMethod.Call(ctx, s.cluster, node, cluster.Scope{Room: info.RoomName}, info)
		if errors.Is(err, cluster.ErrAbsent) {
			err = status.Errorf(codes.Unavailable, "node %s cannot record yet; retry", node)
		}
		if err == nil {
			waitCtx, cancel := context.WithTimeout(ctx, visibilityTimeout)
			defer cancel()
			s.recordings.Await(waitCtx, info.EgressId)
			return out, nil
		}
		s.log.Info("node failed to start recording", "media_node", node, "room", info.RoomName, "err", err)
		if failed == nil || status.Code(failed) == codes.Unavailable {
			failed = err
		}
		if code := status.Code(err); code != codes.Unavailable && code != codes.FailedPrecondition {
			break
		}
	}
	if failed == nil {
		failed = status.Errorf(codes.Unavailable, "no node currently serves room %q; retry", info.RoomName)
	}
	return nil, failed
}

// begin starts a recording on this node. It validates as much as possible before it returns.
func (s *Service) begin(ctx context.Context, _ cluster.Scope, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	p, err := s.plan(info)
	if err != nil {
		return nil, err
	}
	record := s.room(info.RoomName)
	if record == nil || record.Sid != info.RoomId {
		return nil, status.Errorf(codes.Unavailable, "room %q has not been replicated to this node yet", info.RoomName)
	}
	if err := s.checkCapable(p); err != nil {
		return nil, err
	}
	if err := s.checkStreamDestinations(ctx, append([]string{p.Live.Socket}, p.Live.URLs...)...); err != nil {
		return nil, err
	}
	if !s.mayServe(record, s.cluster.Self()) {
		return nil, status.Errorf(codes.Unavailable, "room %q may not be served in region %s; retry", info.RoomName, s.deps.Config.Region)
	}
	j := s.newJob(p, info, &meshpb.Recording{
		Node: s.cluster.Self(), RoomEpoch: record.Epoch, Regions: record.Settings.GetAllowedRegions(), AskedNs: time.Now().UnixNano(),
	})
	if err := s.admit(j); err != nil {
		return nil, err
	}
	if record, err = s.serve(ctx, record); err != nil {
		j.releaseEncoder()
		return nil, err
	}
	if err := j.launch(ctx, record); err != nil {
		return nil, err
	}
	info.UpdatedAt = time.Now().UnixNano()
	if err := s.register(j); err != nil { // a recording that is not in the store could never be stopped
		j.abort()
		return nil, err
	}
	if changes := p.Adjustments(); len(changes) > 0 {
		j.log.Warn("recording uses the nearest valid options", "changes", strings.Join(changes, "; "))
	}
	response := public(j.record, info)
	if err := s.add(j); err != nil {
		j.abort()
		s.recordings.Delete(info.EgressId)
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return response, nil
}

// register stores the first record of a new recording, if the quotas allow it.
func (s *Service) register(j *job) (err error) {
	s.admitting.Lock()
	defer s.admitting.Unlock()
	if err = s.checkQuotas(j.info.RoomName, 100); err == nil && j.unit.Do(func() { j.describe(); _, err = j.write() }) != nil {
		return errPanic
	}
	return err
}

var errPanic = status.Error(codes.Internal, fault.ErrPanic.Error())

// launch opens the job's store and starts the job. room is nil if only the file is left to build. If launch fails, it
// releases all of the job's resources. Errors are gRPC status errors.
func (j *job) launch(ctx context.Context, room *meshpb.Room) (err error) {
	if _ = j.unit.Do(func() {
		if err = j.service.open(ctx, j, room != nil); err != nil {
			j.store = nil
		} else {
			err = j.start(room)
		}
	}); j.unit.Failed() {
		err = errPanic
	}
	if err != nil {
		j.abort()
	}
	return err
}

func (s *Service) newJob(p *plan.Plan, info *livekit.EgressInfo, rec *meshpb.Recording) *job {
	j := &job{
		file: currentFile(rec, info), service: s, plan: p, info: info, record: rec, term: int(rec.Term),
		log: s.log.With("room", info.RoomName, "egress", info.EgressId), recordChanged: make(chan struct{}, 1),
		started: make(chan time.Time, 1), stop: make(chan lifecycle.Reason, 1), failed: make(chan error, 1), leave: func() {},
		healthySince: time.Now(),
	}
	j.roomState.plan, j.roomState.log = p, j.log
	rec.DefaultStorage = p.DefaultStorage
	j.unit = s.deps.Faults.Unit(fault.Recording, func(error) { j.end(lifecycle.ReasonPanic) }, "room", info.RoomName, "egress", info.EgressId)
	if j.parser = j.unit; p.Composite() {
		j.parser = s.deps.Faults.Unit(fault.Recording, nil, "room", info.RoomName, "egress", info.EgressId)
	}
	if first := new(livekit.TrackInfo); rec.FirstTrack != nil && proto.Unmarshal(rec.FirstTrack, first) == nil {
		j.roomState.first = &plan.FirstTrack{Info: first, Owner: rec.FirstOwner}
	}
	return j
}

// open opens a job's store. recording is true if more chunks will be written.
func (s *Service) open(ctx context.Context, j *job, recording bool) error {
	if !j.plan.File {
		j.store = new(storage.Memory)
		return nil
	}
	name := chunkSetName(j.info.EgressId, j.file)
	disk, err := storage.OpenDisk(s.dir, name)
	if err != nil || j.plan.S3 == nil {
		j.store = disk
		return dirError(err)
	}
	b, err := storage.OpenS3(s.bucket(j.plan, name, j.file, j.unit, j.setStorageErr))
	if err != nil {
		if err = errors.Join(err, disk.Close()); j.plan.DefaultStorage != "" {
			return destinationError(err)
		}
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if j.term > 0 {
		j.store = storage.Continue(b, disk, recording)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bucketCheckTimeout)
	defer cancel()
	copied, err := storage.Begin(ctx, b, disk)
	if err != nil {
		return destinationError(errors.Join(err, b.Close(), disk.Close()))
	}
	j.store = copied
	return nil
}

// bucketCheckTimeout is how long to wait for a bucket to respond. After that, the recording starts without knowing
// whether the bucket is usable.
const bucketCheckTimeout = 3 * time.Second

// bucket returns the S3 destination for the named chunks and for the file that is built from them.
func (s *Service) bucket(p *plan.Plan, chunks string, file int, unit *fault.Unit, onWait func(error)) storage.Bucket {
	dir, _, _ := strings.Cut(strings.TrimLeft(p.Path, "/"), "{") // placeholders are only expanded at the end
	out := storage.Bucket{To: p.S3, Dir: path.Dir(dir), ID: chunks, Dial: s.deps.Net.DialContext, Resolve: net.DefaultResolver.LookupHost, Unit: unit, OnWait: onWait, Leave: s.watching.Done()}
	out.Destinations, out.Proxy = s.deps.Destinations, http.ProxyFromEnvironment
	out.Default, out.Subdirectory = s.defaultBucket, p.Subdirectory
	if file > 0 {
		out.Suffix = fmt.Sprintf("-%d", file+1)
	}
	return out
}

// chunkSetName returns the name under which the chunks of one of a recording's files are stored. A recording has a
// second file if another node took over and could not read the existing chunks.
func chunkSetName(id string, file int) string {
	if file == 0 {
		return id
	}
	return fmt.Sprintf("%s.%d", id, file)
}
