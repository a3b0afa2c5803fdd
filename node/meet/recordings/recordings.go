// Package recordings records meetings through the Egress API, and presents their files to hosts. It has no state of
// its own: egress knows the recordings in progress, and package files the finished ones. Callers must check that the
// user may read the room's files. Errors are gRPC status errors unless they are declared here.
//
// A host's edit of a document is conditional on the version that its node lists. If two nodes each accept one, both are
// kept (files.Service.Revise). A deletion is idempotent, and also covers what nodes store later.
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
		return s.stop(ctx, own[1:])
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
	return s.stop(ctx, own)
}

func (s *Service) stop(ctx context.Context, ids []string) error {
	for _, id := range ids {
		_, err := api.StopEgress.Call(ctx, s.call, &livekit.StopEgressRequest{EgressId: id})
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
		case !Running(info):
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
		case cmp.Or(info.StartedAt, info.UpdatedAt) >= cmp.Or(latest.GetStartedAt(), latest.GetUpdatedAt()):
			latest = info
		}
	}
	// A recording whose node is down has no details until another node has taken it over.
	why := latest.GetDetails() // the reason can be followed by a list of missing media
	stopped := why == "" || strings.HasPrefix(why, statemachine.ReasonStopped.Details())
	if latest.GetStatus() == livekit.EgressStatus_EGRESS_FAILED || !stopped {
		return latest.EgressId
	}
	return ""
}

// IsOwn reports whether a recording belongs to the hosts, because it is written to their meeting's directory.
func IsOwn(info *livekit.EgressInfo) bool {
	outputs := info.GetRoomComposite().GetFileOutputs()
	return len(outputs) == 1 && outputs[0].Output == nil && path.Dir(outputs[0].Filepath) == files.Dir(info.RoomName)
}
