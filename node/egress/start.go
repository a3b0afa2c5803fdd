package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/storage"
	"maille/node/room/sid"
	"maille/node/webhook"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// beginMethod asks a node to start a recording.
const beginMethod cluster.Method[*livekit.EgressInfo, *livekit.EgressInfo] = "BeginRecording"

// visibilityTimeout is how long StartRecording waits for a recording started on another node to be replicated to this
// one, so that the caller can list and stop it here. If the link has failed, the recording arrives later.
const visibilityTimeout = time.Second

// StartRecording starts a recording on a node that serves the room and returns its state. info must contain the request
// and the room name. Errors are gRPC status errors.
func (s *Service) StartRecording(ctx context.Context, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	if _, err := planOf(info); err != nil {
		return nil, err
	}
	if err := webhook.Check(info, s.deps.Keys); err != nil {
		return nil, invalid("%v", err)
	}
	if info.RoomName == "" {
		return nil, invalid("room_name is missing")
	}
	record := s.room(info.RoomName)
	if record == nil {
		return nil, status.Errorf(codes.NotFound, "requested room does not exist: %q", info.RoomName)
	}
	info.EgressId, info.RoomId = sid.New("EG_"), record.Sid
	info.SourceType = livekit.EgressSourceType_EGRESS_SOURCE_TYPE_SDK
	var failed error
	for _, node := range s.candidates(record) {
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

// candidates returns the nodes that serve a room, ordered by their number of recordings, fewest first.
func (s *Service) candidates(record *meshpb.Room) []string {
	self := s.cluster.Self()
	nodes := slices.DeleteFunc(state.ServingNodes(record), func(n string) bool { return !s.cluster.Linked(n) })
	busy := make(map[string]int)
	for _, n := range nodes {
		busy[n] = s.recordings.Count(ownerLabel(n))
	}
	slices.SortStableFunc(nodes, func(a, b string) int {
		if c := cmp.Compare(busy[a], busy[b]); c != 0 || a == b {
			return c
		}
		if a == self {
			return -1
		}
		return 1
	})
	return nodes
}

// begin starts a recording on this node. It validates as much as possible before it returns.
func (s *Service) begin(ctx context.Context, _ cluster.Scope, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	plan, err := planOf(info)
	if err != nil {
		return nil, err
	}
	record := s.room(info.RoomName)
	if record == nil || record.Sid != info.RoomId {
		return nil, status.Errorf(codes.Unavailable, "room %q has not been replicated to this node yet", info.RoomName)
	}
	if err := s.checkCapable(plan); err != nil {
		return nil, err
	}
	if err := s.checkStreamDestinations(ctx, append([]string{plan.live.socket}, plan.live.urls...)...); err != nil {
		return nil, err
	}
	j := s.newJob(plan, info, &meshpb.Recording{Node: s.cluster.Self(), RoomEpoch: record.Epoch})
	if err = s.open(ctx, j, true); err != nil {
		return nil, err
	}
	if err := j.start(record); err != nil {
		return nil, err
	}
	info.UpdatedAt = time.Now().UnixNano()
	if err := j.write(); err != nil { // a recording that is not in the store could never be stopped
		j.abort()
		return nil, err
	}
	response := redacted(info)
	if err := s.add(j); err != nil {
		j.abort()
		s.recordings.Delete(info.EgressId)
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return response, nil
}

func (s *Service) newJob(p *plan, info *livekit.EgressInfo, rec *meshpb.Recording) *job {
	j := &job{
		file: currentFile(rec, info), service: s, plan: p, info: info, record: rec, term: int(rec.Term),
		log: s.log.With("room", info.RoomName, "egress", info.EgressId), recordChanged: make(chan struct{}, 1),
		started: make(chan time.Time, 1), stop: make(chan reason, 1), failed: make(chan error, 1), leave: func() {},
	}
	if first := new(livekit.TrackInfo); rec.FirstTrack != nil && proto.Unmarshal(rec.FirstTrack, first) == nil {
		j.roomState.first = &firstTrack{first, rec.FirstOwner}
	}
	return j
}

// open opens a job's store. recording is true if more chunks will be written.
func (s *Service) open(ctx context.Context, j *job, recording bool) error {
	if !j.plan.file {
		j.store = new(storage.Memory)
		return nil
	}
	name := chunkSetName(j.info.EgressId, j.file)
	disk, err := storage.OpenDisk(s.dir, name)
	if err != nil || j.plan.s3 == nil {
		j.store = disk
		return dirError(err)
	}
	b, err := storage.OpenS3(s.bucket(j.plan, name, j.file, j.setStorageErr))
	if err != nil {
		return invalid("%v", errors.Join(err, disk.Close()))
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
func (s *Service) bucket(p *plan, chunks string, file int, onWait func(error)) storage.Bucket {
	dir, _, _ := strings.Cut(strings.TrimLeft(p.path, "/"), "{") // placeholders are only expanded at the end
	out := storage.Bucket{To: p.s3, Dir: path.Dir(dir), ID: chunks, Dial: s.deps.Net.DialContext, Resolve: net.DefaultResolver.LookupHost, OnWait: onWait, Leave: s.watching.Done()}
	out.Destinations, out.Proxy = s.deps.Destinations, http.ProxyFromEnvironment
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
