package attachments

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/blob"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/placement/state"
	meetpb "maille/proto/meet"
)

const (
	// copyCount lets an upload and a file survive the loss of one node.
	copyCount = 2
	// copyTimeout is how long a request waits for the second copy, which a congested link then gets later. The page
	// repeats a chunk after 8 s.
	copyTimeout = 5 * time.Second
)

var errRefused = status.Error(codes.FailedPrecondition, "meetings.chat_file_mb is 0, or the object is no chat file's")

// isRefusal tells the errors of Kind.Admit and Kind.Policy from those of the disk.
func isRefusal(err error) bool {
	return errors.Is(err, errNoSpace) || errors.Is(err, errRefused) || errors.Is(err, blob.ErrDeleted)
}

// regionsOf also applies a restriction that was added after the upload.
func (s *Service) regionsOf(a *meetpb.Attachment) []string {
	if regions, ok := state.Common(a.Regions, s.api.RegionsOf(directory.RoomName(a.Meeting))); ok {
		return regions
	}
	return a.Regions
}

func (s *Service) mayStore(a *meetpb.Attachment) bool {
	return blob.Within(s.regionsOf(a), s.opts.Config.Region)
}

// put stores an object of a file on this node, which then copies it. If this node must not or cannot store it, put sends
// it to two others, of which one must take it. A disk that fails counts as full.
func (s *Service) put(
	ctx context.Context, space *blob.Space, a *meetpb.Attachment, owner, name string, data []byte,
) (here bool, _ error) {
	failure := error(webapi.ErrUnavailable)
	if s.mayStore(a) {
		switch err := space.Put(owner, name, data); {
		case errors.Is(err, blob.ErrDeleted):
			return false, errGone
		case !s.noteFailure(err):
			return true, nil
		}
		failure = errFull
	}
	regions := s.regionsOf(a)
	nodes := s.opts.Blobs.Recipients(owner, regions)
	for range copyCount {
		node, err := space.Send(ctx, nodes, owner, name, data, regions)
		if err != nil {
			if failure != nil && status.Code(err) == codes.ResourceExhausted {
				failure = errFull
			}
			break
		}
		s.metrics.addBytes(transferBetweenNodes, len(data))
		failure, nodes = nil, nodes[slices.Index(nodes, node)+1:]
	}
	return false, failure
}

// awaitCopy returns when another node has this node's objects of an owner, or when none takes them.
func awaitCopy(ctx context.Context, space *blob.Space, owner string) {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	space.Await(ctx, owner)
}

// scan adds to the index what is on the disk. After the start, that is only what has arrived while its file was dropped.
func (s *Service) scan() {
	for _, meeting := range s.records.Owners() {
		objects, err := s.records.List(meeting, "")
		s.noteFailure(err)
		for _, o := range objects {
			if !s.knows(meeting, o.Name) {
				s.loadRecord(meeting, o.Name)
			}
		}
	}
	for _, owner := range s.blocks.Owners() {
		s.measure(owner)
	}
}
