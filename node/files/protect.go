package files

import (
	"bytes"
	"context"
	"path"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/util/pause"
	filespb "maille/proto/files"
)

// Nothing can stop a frozen node from completing its write. Where such a node may exist, a file is stored twice: under
// its plain name, for those who read the storage directly, and as a protected copy, which nodes list and serve.

const (
	// restoreWindow is how long after a write each sweep compares the two copies. No process is frozen for that long.
	restoreWindow = 24 * time.Hour
	// restoreTimeout limits the comparison and repair of one file.
	restoreTimeout = time.Minute
)

// protectedCopy returns the entry of a copy of f with the version in its name, as in ID-transcript.VERSION.json.
func (s *Service) protectedCopy(f *filespb.File) *filespb.File {
	c, plain := proto.CloneOf(f), plainPath(f)
	c.Protected, c.Path = true, strings.TrimSuffix(plain, path.Ext(plain))+"."+Version(f)+path.Ext(plain)
	if c.ExpiresMs == 0 { // an application only knows the plain name, so it would never delete this copy
		c.ExpiresMs = s.now().Add(unmanagedTTL).UnixMilli()
	}
	return c
}

func plainCopy(f *filespb.File) *filespb.File {
	c := proto.CloneOf(f)
	c.Protected, c.Path = false, plainPath(f)
	return c
}

func plainPath(f *filespb.File) string {
	if !f.Protected {
		return f.Path
	}
	extension := path.Ext(f.Path)
	return strings.TrimSuffix(f.Path, "."+Version(f)+extension) + extension
}

// restore gives the plain name of a document the content of its protected copy, if another writer has replaced it.
func (s *Service) restore(f *filespb.File) {
	unmanaged := s.manager.Retention(f.Room) == 0
	due := unmanaged || s.now().Sub(time.Unix(0, f.WrittenNs)) < restoreWindow
	document := f.Kind != filespb.Kind_RECORDING && f.Size > 0 && f.Size <= readLimit
	if !due || !document || !s.InRegion(f) || !s.stores(f) && !s.Stranded(f) {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, restoreTimeout)
	defer cancel()
	plain := plainCopy(f)
	want, err := s.readVolume(ctx, f, 0, f.Size)
	if err != nil {
		return
	}
	if _, err := s.readVolume(ctx, plain, 0, 1); err != nil {
		if status.Code(err) == codes.NotFound && unmanaged { // the application has deleted it
			_ = s.remove(f)
		}
		return
	}
	if s.endsWith(ctx, plain, want) {
		return
	}
	if !pause.For(ctx, indexingDelay) { // the other content may be a later version whose entry has yet to arrive
		return
	}
	if listed, _ := s.Get(f.Room, Name(f)); listed.GetWrittenNs() != f.WrittenNs {
		return
	}
	err = s.withVolume(f, func(v volume) error {
		_, err := v.Write(ctx, plain.Path, want)
		return err
	})
	if err != nil {
		s.deps.Log.Warn("cannot restore a file that an outdated version has replaced", "path", plain.Path, "err", err)
		return
	}
	s.deps.Log.Info("restored a file that an outdated version had replaced", "room", f.Room, "path", plain.Path)
}

// endsWith reports whether the content at f's path has f's size and the given end.
func (s *Service) endsWith(ctx context.Context, f *filespb.File, end []byte) bool {
	length := int64(len(end))
	same := false
	_ = s.withVolume(f, func(v volume) error {
		got := make([]byte, length)
		same = v.ReadAt(ctx, f.Path, got, f.Size-length) == nil && bytes.Equal(got, end) &&
			v.ReadAt(ctx, f.Path, make([]byte, 2), f.Size-1) != nil
		return nil
	})
	return same
}
