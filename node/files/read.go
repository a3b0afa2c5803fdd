package files

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/blob"
	"maille/node/cluster"
	filespb "maille/proto/files"
)

const (
	// blockSize is how much of a file a reader holds in memory. A block from another node takes two round trips, which
	// gives 20 Mbit/s at an RTT of 200 ms.
	blockSize = 1 << 20
	// blockTimeout allows for a link of 300 kbit/s.
	blockTimeout = 30 * time.Second
	// readLimit is the largest file that Read loads, in bytes. The transcript of a whole day takes a few MiB.
	readLimit = 64 << 20
)

const readMethod cluster.Method[*filespb.ReadRequest, *filespb.ReadResponse] = "ReadFile"

// InRegion reports whether the content of a file may pass through this node.
func (s *Service) InRegion(f *filespb.File) bool {
	return blob.Within(f.Regions, s.deps.Config.Region)
}

func regionError(f *filespb.File) error {
	return status.Errorf(codes.PermissionDenied, "the file is only available through nodes in these regions: %s", strings.Join(f.Regions, ", "))
}

// Stranded reports whether the node that stored a file on its disk is down. This node then looks in its own directory,
// which the nodes may share.
func (s *Service) Stranded(f *filespb.File) bool {
	return f.Node != "" && !s.deps.Cluster.Health(f.Node).Alive()
}

// Probe returns NotFound if all copies of a file are missing from their storage, and Unavailable if some of that storage
// is down. It reads the last byte, which an older and shorter copy lacks.
func (s *Service) Probe(ctx context.Context, f *filespb.File) (err error) {
	if f.Size > 0 {
		_, err = s.readBlock(ctx, f, f.Size-1, 1, false)
	}
	return err
}

// Open checks that a file is readable, and returns its content. The reader works until ctx is done, and is not safe
// for concurrent use.
func (s *Service) Open(ctx context.Context, f *filespb.File) (io.ReadSeeker, error) {
	return s.open(ctx, f, false)
}

// open is like Open. With paced, other nodes send only as much as the media leaves room for.
func (s *Service) open(ctx context.Context, f *filespb.File, paced bool) (io.ReadSeeker, error) {
	if f.State != filespb.State_READY {
		return nil, errNotFound
	}
	if !s.InRegion(f) {
		return nil, regionError(f)
	}
	if err := s.Probe(ctx, f); err != nil {
		return nil, err
	}
	size := int64(blockSize)
	if paced {
		size = blob.SegmentSize
	}
	return io.NewSectionReader(&blockReader{fetch: func(offset int64) ([]byte, error) {
		return s.readBlock(ctx, f, offset, min(size, f.Size-offset), paced)
	}}, 0, f.Size), nil
}

// Read returns the whole content of a file.
func (s *Service) Read(ctx context.Context, d Draft) ([]byte, error) {
	f, err := s.Get(d.Room, Name(d.file()))
	if err != nil {
		return nil, err
	}
	return s.ReadFile(ctx, f)
}

// ReadFile is like Read, for one version of a file.
func (s *Service) ReadFile(ctx context.Context, f *filespb.File) ([]byte, error) {
	if f.Size > readLimit {
		return nil, status.Errorf(codes.ResourceExhausted, "%s is larger than %d MiB", Name(f), readLimit>>20)
	}
	content, err := s.Open(ctx, f)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(content)
}

// blockReader serves small reads from the last block that it fetched.
type blockReader struct {
	fetch func(offset int64) ([]byte, error)
	block []byte
	start int64
}

// ReadAt must not be asked for bytes beyond the end of the file.
func (r *blockReader) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at < r.start || at >= r.start+int64(len(r.block)) {
			if r.block, err = r.fetch(at); err != nil {
				return n, err
			}
			r.start = at
		}
		n += copy(p[n:], r.block[at-r.start:])
	}
	return n, nil
}

// readBlock tries each copy of a file.
func (s *Service) readBlock(ctx context.Context, f *filespb.File, offset, length int64, paced bool) ([]byte, error) {
	q, failure := &filespb.ReadRequest{Offset: offset, Length: length}, errNotFound
	if paced {
		q.Copier, q.WrittenNs = s.deps.Cluster.Self(), f.WrittenNs
	}
	for _, c := range s.copiesOf(f) {
		data, err := s.readCopy(ctx, c, q)
		if err == nil {
			return data, nil
		}
		if status.Code(err) != codes.NotFound {
			failure = err
		}
	}
	return nil, failure
}

func (s *Service) readCopy(ctx context.Context, f *filespb.File, q *filespb.ReadRequest) ([]byte, error) {
	offset, length := q.Offset, q.Length
	ctx, cancel := context.WithTimeout(ctx, blockTimeout)
	defer cancel()
	if f.Node == "" || f.Node == s.deps.Cluster.Self() {
		return s.readVolume(ctx, f, offset, length)
	}
	if s.Stranded(f) {
		if data, err := s.readVolume(ctx, f, offset, length); err == nil {
			return data, nil
		}
	} else if s.deps.Cluster.Admit(f.Node, f.Regions) {
		q.Key = keyOf(f)
		answer, err := readMethod.Call(ctx, s.deps.Cluster, f.Node, cluster.Scope{}, q)
		if status.Code(err) == codes.NotFound || err == nil && int64(len(answer.Data)) == length {
			return answer.GetData(), err
		}
	}
	return nil, status.Errorf(codes.Unavailable, "the file is on the disk of node %s, which is not available; retry later", f.Node)
}

func (s *Service) readVolume(ctx context.Context, f *filespb.File, offset, length int64) ([]byte, error) {
	data := make([]byte, length)
	switch err := s.withVolume(f, func(v volume) error { return v.ReadAt(ctx, f.Path, data, offset) }); {
	case err == nil:
		return data, nil
	case errors.Is(err, fs.ErrNotExist) || f.Node != "" && errors.Is(err, io.EOF):
		return nil, errNotFound
	case !errors.Is(ctx.Err(), context.Canceled):
		s.deps.Log.Warn("cannot read a meeting's file", "path", f.Path, "err", err)
	}
	return nil, status.Error(codes.Unavailable, "the file's storage is not available; retry later")
}

func (s *Service) answerRead(ctx context.Context, _ cluster.Scope, q *filespb.ReadRequest) (*filespb.ReadResponse, error) {
	f, ok := s.index.Get(q.Key)
	if !ok || f.Node != s.deps.Cluster.Self() || s.gone(f) {
		return nil, errNotFound
	}
	if q.Offset < 0 || q.Length <= 0 || q.Length > blockSize {
		return nil, status.Error(codes.InvalidArgument, "invalid range")
	}
	if q.Copier != "" && q.WrittenNs != f.WrittenNs { // the copy would mix two versions
		return nil, status.Error(codes.Aborted, "the file has been replaced")
	}
	data, err := s.readVolume(ctx, f, q.Offset, q.Length)
	if err == nil && q.Copier != "" {
		err = s.blobs.Pace(ctx, q.Copier, len(data))
	}
	if !s.deps.Cluster.AdmitAnswer(ctx, f.Regions) {
		return nil, cluster.ErrOutsideRegions
	}
	return &filespb.ReadResponse{Data: data}, err
}
