// Package recordings records meetings through the Egress API, and presents their files to hosts. It has no state of
// its own: egress knows the recordings in progress, and package files the finished ones. Callers must check that the
// user may read the room's files. Errors are gRPC status errors unless they are declared here.
//
// A host's edit of a document is conditional on the version that its node lists. If two nodes each accept one, both are
// kept (files.Service.Revise). A deletion is idempotent, and also covers what nodes store later.
//
// Parts from the two sides of a partition can overlap (parts.go). Deleting the last listed part of an ended recording
// also discards the parts that nodes have yet to finish. Every 10 minutes, package files adopts the files that its
// index lacks. They expire counting from their modification time, and are limited to the regions in room_regions.
package recordings

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/singleflight"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/egress/statemachine"
	"maille/node/files"
	"maille/proto/livekit"
	"maille/relay/fault"
)

var (
	ErrTooManyFiles = errors.New("no more recordings can be stored")
	ErrExternal     = errors.New("an application started this recording, and only that application can stop it")
)

// Service is safe for concurrent use.
type Service struct {
	call      api.Invoker
	files     *files.Service
	faults    *fault.Monitor
	starting  singleflight.Group // by room
	transfers [2]transfers       // by Readers
}

// New returns a Service that reaches the server API through call.
func New(call api.Invoker, files *files.Service, faults *fault.Monitor) *Service {
	return &Service{call: call, files: files, faults: faults}
}

// Start records a room unless it is being recorded already.
func (s *Service) Start(ctx context.Context, room string) error {
	_, err, _ := s.starting.Do(room, func() (any, error) { return nil, s.start(ctx, room) })
	return err
}

func (s *Service) start(ctx context.Context, room string) error {
	if own, _, err := s.running(ctx, room); err != nil || len(own) > 0 {
		return err
	}
	if err := s.files.Admit(room); err != nil {
		return fmt.Errorf("%w: %s", ErrTooManyFiles, status.Convert(err).Message())
	}
	name := "{time}-" + strings.ToLower(rand.Text()[:8]) + ".mp4" // a bucket would overwrite a file from the same second
	if _, err := api.StartRoomCompositeEgress.Call(ctx, s.call, &livekit.RoomCompositeEgressRequest{
		RoomName: room, Layout: "speaker",
		FileOutputs: []*livekit.EncodedFileOutput{{FileType: livekit.EncodedFileType_MP4, Filepath: path.Join(files.Dir(room), name), DisableManifest: true}},
	}); err != nil {
		return err
	}
	own, _, err := s.running(ctx, room)
	if len(own) > 1 { // another host started one through another node; both nodes keep the same one
		return StopAll(ctx, s.call, own[1:])
	}
	return err
}

// Stop ends the recording that Start began, if it is still running.
func (s *Service) Stop(ctx context.Context, room string) error {
	own, external, err := s.running(ctx, room)
	switch {
	case err != nil:
		return err
	case len(own) == 0 && external:
		return ErrExternal
	}
	return StopAll(ctx, s.call, own)
}

// StopAll stops egresses, which may have ended already.
func StopAll(ctx context.Context, call api.Invoker, ids []string) error {
	for _, id := range ids {
		_, err := api.StopEgress.Call(ctx, call, &livekit.StopEgressRequest{EgressId: id})
		if err != nil && status.Code(err) != codes.FailedPrecondition { // which means that it has just ended
			return err
		}
	}
	return nil
}

// running returns the sorted IDs of the hosts' recordings that have not been stopped, and whether there are others.
func (s *Service) running(ctx context.Context, room string) (own []string, external bool, err error) {
	list, err := s.listEgress(ctx, room)
	for _, info := range list {
		switch {
		case !Running(info), OnlyStreams(info):
		case IsOwn(info):
			own = append(own, info.EgressId)
		default:
			external = true
		}
	}
	slices.Sort(own)
	return own, external, err
}

func (s *Service) listEgress(ctx context.Context, room string) ([]*livekit.EgressInfo, error) {
	list, err := api.ListEgress.Call(ctx, s.call, &livekit.ListEgressRequest{RoomName: room})
	return list.GetItems(), err
}

// Running reports whether a recording is starting or active.
func Running(info *livekit.EgressInfo) bool { return info.Status < livekit.EgressStatus_EGRESS_ENDING }

// Interrupted returns the ID of the hosts' latest recording if it has failed, or has ended without being stopped.
func Interrupted(list []*livekit.EgressInfo) string {
	var latest *livekit.EgressInfo
	for _, info := range list {
		switch {
		case !IsOwn(info):
		case Running(info):
			return ""
		case StartOf(info) >= StartOf(latest):
			latest = info
		}
	}
	if WasStopped(latest) {
		return ""
	}
	return latest.EgressId
}

// StartOf orders egresses, including one that has failed before it started. It is 0 for nil.
func StartOf(info *livekit.EgressInfo) int64 { return cmp.Or(info.GetStartedAt(), info.GetUpdatedAt()) }

// WasStopped reports whether an egress that is no longer running has ended because someone asked for it.
func WasStopped(info *livekit.EgressInfo) bool {
	// One whose node is down has no details until another node has taken it over.
	why := info.GetDetails() // the reason can be followed by a list of missing media
	stopped := why == "" || strings.HasPrefix(why, statemachine.ReasonStopped.Details())
	return stopped && info.GetStatus() != livekit.EgressStatus_EGRESS_FAILED
}

// OnlyStreams reports whether an egress is a room composite with one live stream, and stores no video.
func OnlyStreams(info *livekit.EgressInfo) bool {
	q := info.GetRoomComposite()
	outputs := q.GetStreamOutputs()
	return len(outputs) == 1 && len(outputs[0].Urls) == 1 && len(q.FileOutputs)+len(q.SegmentOutputs) == 0
}

// IsStreaming reports whether an egress is running and has a live stream.
func IsStreaming(info *livekit.EgressInfo) bool {
	return Running(info) && len(info.StreamResults)+len(info.GetRoomComposite().GetStreamOutputs()) > 0
}

// IsOwn reports whether a recording belongs to the hosts, because it is written to their meeting's directory.
func IsOwn(info *livekit.EgressInfo) bool {
	outputs := info.GetRoomComposite().GetFileOutputs()
	return len(outputs) == 1 && outputs[0].Output == nil && path.Dir(outputs[0].Filepath) == files.Dir(info.RoomName)
}
