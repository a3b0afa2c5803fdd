package blob

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	blobpb "maille/proto/blob"
)

const (
	listMethod  cluster.Method[*blobpb.ListRequest, *blobpb.ListResponse]   = "ListObjects"
	readMethod  cluster.Method[*blobpb.ReadRequest, *blobpb.ReadResponse]   = "ReadObject"
	writeMethod cluster.Method[*blobpb.WriteRequest, *blobpb.WriteResponse] = "WriteObject"
)

const (
	// SegmentSize is the most that one call carries, in bytes. It queues for 10 ms at 100 Mbit/s.
	SegmentSize = 128 << 10
	// window is the number of segments of one object in flight. A call takes two round trips, so this gives 20 Mbit/s
	// at an RTT of 200 ms.
	window = 8
	// callTimeout allows for a window at congestedRate.
	callTimeout = 30 * time.Second
	// readAttempts allows for a draft that is replaced while it is read.
	readAttempts = 3
)

// remote is an owner's objects on another node.
type remote struct {
	space *Space
	node  string
	set   *blobpb.Set
}

func (s *Space) remote(node, owner string, regions []string) remote {
	return remote{s, node, &blobpb.Set{Kind: s.kind.Name, Owner: owner, Regions: regions, Caller: s.service.deps.Cluster.Self()}}
}

func call[Q, R proto.Message](ctx context.Context, r remote, m cluster.Method[Q, R], q Q) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	answer, err := m.Call(ctx, r.space.service.deps.Cluster, r.node, cluster.Scope{}, q)
	if errors.Is(err, cluster.ErrAbsent) {
		err = absentError{r.node}
	}
	return answer, err
}

// absentError is the answer of a node without the feature, or of an earlier release.
type absentError struct{ node string }

func (e absentError) Error() string { return fmt.Sprintf("node %s does not keep them", e.node) }

func (e absentError) Unwrap() error { return cluster.ErrAbsent }

func (r remote) list(ctx context.Context, prefix string) (objects []Object, err error) {
	for q := (&blobpb.ListRequest{Set: r.set, Prefix: prefix}); ; {
		page, err := call(ctx, r, listMethod, q)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			objects, q.After = append(objects, Object{o.Name, o.Size}), o.Name
		}
		if !page.More || len(page.Objects) == 0 {
			return objects, nil
		}
	}
}

// eachSegment calls fn concurrently for the offsets from first up to, but without, end.
func (r remote) eachSegment(ctx context.Context, first, end int64, fn func(ctx context.Context, offset int64) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	errs := slices.Repeat([]error{errInterrupted}, int(max(end-first+SegmentSize-1, 0)/SegmentSize))
	r.space.service.unit.Each(len(errs), window, func(i int) {
		if errs[i] = ctx.Err(); errs[i] == nil {
			errs[i] = fn(ctx, first+int64(i)*SegmentSize)
		}
		if errs[i] != nil {
			cancel(errs[i])
		}
	})
	return cmp.Or(context.Cause(ctx), cmp.Or(errs...))
}

// sendFile sends one of this node's objects. It returns fs.ErrNotExist if that has been deleted.
func (r remote) sendFile(ctx context.Context, name string, c change) error {
	data, err := os.ReadFile(r.space.disk.path(r.set.Owner, name)) // an open file cannot be replaced on Windows
	if err != nil {
		return err
	}
	if err = r.send(ctx, name, data, c.latest); err == nil && r.space.kind.OnSent != nil {
		r.space.kind.OnSent(Object{name, int64(len(data))}, c.number == 0)
	}
	return err
}

func (r remote) send(ctx context.Context, name string, data []byte, latest bool) error {
	service, size, transfer := r.space.service, int64(len(data)), rand.Text()
	last := max(size-1, 0) / SegmentSize * SegmentSize
	write := func(ctx context.Context, offset int64) error {
		q := &blobpb.WriteRequest{
			Set: r.set, Object: &blobpb.Object{Name: name, Size: size}, Transfer: transfer, Offset: offset,
			Data: data[offset:min(offset+SegmentSize, size)], Latest: latest,
		}
		if offset == last {
			q.Checksum = checksumOf(data)
		}
		if err := service.Pace(ctx, r.node, len(q.Data)); err != nil {
			return err
		}
		if !service.admits(r.node, r.set.Regions) {
			return cluster.ErrOutsideRegions
		}
		_, err := call(ctx, r, writeMethod, q)
		return err
	}
	if err := r.eachSegment(ctx, 0, last, write); err != nil {
		return err
	}
	return write(ctx, last)
}

var errReplaced = errors.New("the object was replaced while it was read")

// read returns fs.ErrNotExist if the node does not have the object.
func (r remote) read(ctx context.Context, name string) (data []byte, err error) {
	for range readAttempts {
		if data, err = r.readOnce(ctx, name); !errors.Is(err, errReplaced) {
			break
		}
	}
	if status.Code(err) == codes.NotFound {
		return nil, fs.ErrNotExist
	}
	return data, err
}

func (r remote) readOnce(ctx context.Context, name string) ([]byte, error) {
	first, err := call(ctx, r, readMethod, &blobpb.ReadRequest{Set: r.set, Name: name})
	if err != nil {
		return nil, err
	}
	if first.Size > ObjectLimit || int64(len(first.Data)) != min(first.Size, SegmentSize) {
		return nil, io.ErrUnexpectedEOF
	}
	data := append(first.Data, make([]byte, first.Size-int64(len(first.Data)))...)
	return data, r.eachSegment(ctx, SegmentSize, first.Size, func(ctx context.Context, offset int64) error {
		segment, err := call(ctx, r, readMethod, &blobpb.ReadRequest{Set: r.set, Name: name, Offset: offset})
		if err != nil {
			return err
		}
		if segment.Size != first.Size || int64(len(segment.Data)) != min(first.Size-offset, SegmentSize) {
			return errReplaced
		}
		copy(data[offset:], segment.Data)
		return nil
	})
}
