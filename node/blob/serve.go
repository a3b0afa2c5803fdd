package blob

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	blobpb "maille/proto/blob"
)

// This file answers the calls of remote.go.

// pageSize keeps a list of objects below 1.5 MB.
const pageSize = 10_000

var errOutside = status.Error(codes.PermissionDenied, "the node is outside the regions of the objects")

func (s *Service) servePeers() {
	serve(s, listMethod, (*Space).answerList)
	serve(s, readMethod, (*Space).answerRead)
	serve(s, writeMethod, (*Space).answerWrite)
}

type request interface {
	proto.Message
	GetSet() *blobpb.Set
}

func serve[Q request, R proto.Message](s *Service, m cluster.Method[Q, R], answer func(*Space, context.Context, Q) (R, error)) {
	m.Serve(s.deps.Cluster, func(ctx context.Context, _ cluster.Scope, q Q) (none R, _ error) {
		space := s.spaces[q.GetSet().GetKind()]
		switch {
		case space == nil:
			return none, cluster.ErrAbsent
		case s.ctx.Err() != nil: // ErrAbsent would tell a survey that this node has no objects
			return none, status.Error(codes.Unavailable, "the node is stopping")
		case !validName(q.GetSet().Owner):
			return none, errInvalid
		}
		return answer(space, ctx, q)
	})
}

func (s *Space) answerList(_ context.Context, q *blobpb.ListRequest) (*blobpb.ListResponse, error) {
	objects, err := s.List(q.Set.Owner, q.Prefix)
	objects = slices.DeleteFunc(objects, func(o Object) bool { return o.Name <= q.After })
	page := &blobpb.ListResponse{More: len(objects) > pageSize}
	for _, o := range objects[:min(len(objects), pageSize)] {
		page.Objects = append(page.Objects, &blobpb.Object{Name: o.Name, Size: o.Size})
	}
	return page, err
}

// answerRead applies the regions that either node knows, because one of them may have missed that they were narrowed.
func (s *Space) answerRead(ctx context.Context, q *blobpb.ReadRequest) (*blobpb.ReadResponse, error) {
	if !validName(q.Name) || q.Offset < 0 {
		return nil, errInvalid
	}
	policy, c := s.kind.Policy(q.Set.Owner), s.service.deps.Cluster
	data, size, err := s.disk.readSegment(q.Set.Owner, q.Name, q.Offset)
	if errors.Is(err, fs.ErrNotExist) || policy.Action == Delete {
		return nil, status.Error(codes.NotFound, "the node does not have the object")
	}
	if err == nil {
		err = s.service.Pace(ctx, q.Set.Caller, len(data))
	}
	caller, _ := c.Members().Node(q.Set.Caller)
	for _, regions := range [][]string{policy.Regions, q.Set.Regions} {
		switch inside := Within(regions, caller.Region); {
		case !inside && !s.kind.Relayed:
			return nil, errOutside
		case inside && Within(regions, s.service.deps.Config.Region) && !c.AdmitAnswer(ctx, regions):
			return nil, cluster.ErrOutsideRegions
		}
	}
	return &blobpb.ReadResponse{Data: data, Size: size}, err
}

func (s *Space) answerWrite(_ context.Context, q *blobpb.WriteRequest) (*blobpb.WriteResponse, error) {
	owner, name, size := q.Set.Owner, q.Object.GetName(), q.Object.GetSize()
	region, end := s.service.deps.Config.Region, q.Offset+int64(len(q.Data))
	switch {
	case !validName(q.Transfer) || q.Offset < 0 || q.Offset > size || end > size:
		return nil, errInvalid
	case !Within(q.Set.Regions, region) || !Within(s.kind.Policy(owner).Regions, region):
		return nil, errOutside
	}
	err := s.admit(owner, name, size)
	if err == nil {
		s.locked(func() { s.setOf(owner) }) // so that an abandoned transfer is deleted
		err = s.disk.writeSegment(owner, q.Transfer, q.Offset, q.Data)
	}
	if err == nil && end == size {
		err = s.disk.verify(owner, q.Transfer, q.Checksum)
	}
	if err != nil {
		_ = s.disk.abandon(owner, q.Transfer) // tidy retries
		return nil, status.Errorf(status.Code(err), "node %s: %s", s.service.deps.Cluster.Self(), status.Convert(err).Message())
	}
	if end < size {
		return new(blobpb.WriteResponse), nil
	}
	installed, err := s.install(owner, name, q.Transfer, q.Set.Caller, q.Latest)
	if installed && s.kind.OnCopy != nil {
		s.kind.OnCopy(owner, name)
	}
	return new(blobpb.WriteResponse), err
}

// Send stores an object on the first of the nodes that takes it, and returns that node. It is for a Relayed kind on a
// node that must not or cannot store it.
func (s *Space) Send(ctx context.Context, nodes []string, owner, name string, data []byte, regions []string) (string, error) {
	err := ErrNoRecipient
	for _, node := range nodes {
		if err = s.remote(node, owner, regions).send(ctx, name, data, true); err == nil {
			return node, nil
		}
	}
	return "", err
}
