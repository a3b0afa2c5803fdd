package attachments

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	meetpb "maille/proto/meet"
)

// This file answers the calls of peers.go. The calling node has checked the participant's rights.

func (s *Service) servePeers() {
	c := s.opts.Cluster
	listMethod.Serve(c, func(_ context.Context, _ cluster.Scope, q *chunk) (*meetpb.AttachmentList, error) {
		return &meetpb.AttachmentList{Attachments: s.disk.list(q.Meeting)}, nil
	})
	reserveMethod.Serve(c, func(_ context.Context, _ cluster.Scope, a *meetpb.Attachment) (*emptypb.Empty, error) {
		_, err := s.reserve(a)
		return new(emptypb.Empty), err
	})
	writeMethod.Serve(c, func(_ context.Context, _ cluster.Scope, q *chunk) (*emptypb.Empty, error) {
		return new(emptypb.Empty), s.asNoSpace(s.disk.write(q.Meeting, q.Id, q.Offset, q.Data))
	})
	deleteMethod.Serve(c, func(_ context.Context, _ cluster.Scope, q *chunk) (*emptypb.Empty, error) {
		s.logFailure(s.disk.delete(q.Meeting, q.Id))
		return new(emptypb.Empty), nil
	})
	readMethod.Serve(c, s.answerRead)
}

// reserve returns cluster.ErrAbsent if this node must not store the attachment.
func (s *Service) reserve(a *meetpb.Attachment) (*replica, error) {
	switch {
	case s.fileLimit() == 0 || !allows(a, s.opts.Config.Region):
		return nil, cluster.ErrAbsent
	case !validID(a.Id) || a.Size <= 0 || a.Size > uploaderSizeLimit:
		return nil, status.Error(codes.InvalidArgument, "not an attachment")
	}
	r, err := s.disk.reserve(a)
	return r, s.asNoSpace(err)
}

// asNoSpace treats a disk that fails like one that is full.
func (s *Service) asNoSpace(err error) error {
	if _, isRefusal := status.FromError(err); isRefusal {
		return err
	}
	s.metrics.count(eventDiskError)
	if s.diskWarnings.Take(s.opts.Cluster.Now()) {
		s.opts.Log.Warn("cannot store a file of the chat in data_dir", "err", err)
	}
	return errNoSpace
}

func (s *Service) answerRead(ctx context.Context, _ cluster.Scope, q *chunk) (*chunk, error) {
	if q.Offset < 0 || q.Offset > uploaderSizeLimit || q.Length <= 0 || q.Length > segmentSize {
		return nil, status.Error(codes.InvalidArgument, "invalid range")
	}
	a := s.disk.get(q.Meeting, q.Id)
	if allows(a, q.Region) && !s.opts.Cluster.AdmitAnswer(ctx, a.GetRegions()) {
		return nil, cluster.ErrOutsideRegions
	}
	data, err := s.disk.read(q.Meeting, q.Id, q.Offset, q.Length)
	return &chunk{Data: data}, err
}
