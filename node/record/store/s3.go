package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/proto/livekit"
)

// Bucket says where a recording goes. All fields are needed.
type Bucket struct {
	To *livekit.S3Upload
	// Folder is where the file will be. The pieces named ID are in a folder beside it.
	Folder, ID string
	// Suffix goes between the name of the file and its extension, if a recording has several files.
	Suffix string
	// Dial opens connections.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Resolve returns the addresses of a host.
	Resolve func(ctx context.Context, host string) ([]string, error)
	// Waits is called with the reason when the bucket has to be waited for, and with nil when that is over.
	Waits func(err error)
	// Leave is closed when the bucket is not to be waited for any more.
	Leave <-chan struct{}
}

// S3 keeps a recording in a bucket. Its pieces are objects beside the file that is to be. It waits for a bucket that
// does not answer, or is busy, until the context ends.
type S3 struct {
	cfg       Bucket
	to        *livekit.S3Upload
	client    *minio.Client
	once      *minio.Client // tries a request once
	transport *http.Transport
	at        *url.URL
	virtual   bool // the bucket is a part of the host's name
	tags      map[string]string
	prefix    string // of the pieces
}

const (
	// partTries is how often a request is tried, within some seconds, before the whole file is.
	partTries = 10
	// dialWithin is how long a store may take to accept a connection.
	dialWithin = 10 * time.Second
	// partBytes is how much of a file is in memory while it is uploaded, unless it would need more than maxParts:
	// some stores take no more than 1,000.
	partBytes = 16 << 20
	maxParts  = 1000
	// maxPiece bounds a piece, which is 5 s of media, in bytes.
	maxPiece = 256 << 20
)

// OpenS3 returns the store of a recording. It asks DNS, and sends nothing to the store.
func OpenS3(cfg Bucket) (*S3, error) {
	s := &S3{cfg: cfg, to: cfg.To, prefix: path.Join(cfg.Folder, pieces, cfg.ID) + "/"}
	var err error
	if s.at, err = endpoint(s.to); err != nil {
		return nil, err
	}
	if s.to.Tagging != "" {
		tags, err := url.ParseQuery(s.to.Tagging)
		if err != nil {
			return nil, fmt.Errorf("s3.tagging %q is not of the form a=b&c=d", s.to.Tagging)
		}
		s.tags = make(map[string]string)
		for k := range tags {
			s.tags[k] = tags.Get(k)
		}
	}
	if s.transport, err = minio.DefaultTransport(s.at.Scheme == "https"); err != nil {
		return nil, err
	}
	s.transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialWithin)
		defer cancel()
		return cfg.Dial(ctx, network, addr)
	}
	s.virtual = virtual(cfg, s.at)
	if s.client, err = client(s.to, s.at, s.virtual, s.transport, partTries); err == nil {
		s.once, err = client(s.to, s.at, s.virtual, s.transport, 1)
	}
	return s, err
}

// again calls do until it works, can never work, or nobody waits for it any more.
func (s *S3) again(ctx context.Context, waits func(error), do func() error) error {
	var last error
	for failures := 1; ; failures++ {
		err := do()
		switch {
		case err == nil:
			waits(nil)
			return nil
		case refused(err):
			return err
		case last == nil || ctx.Err() == nil:
			last = err
			waits(err)
		}
		select {
		case <-ctx.Done():
		case <-s.cfg.Leave:
		case <-time.After(pause(failures)):
			continue
		}
		return fmt.Errorf("%w: %w", ErrUnavailable, last)
	}
}

// write stores an object. The checksum is what buckets with Object Lock ask for.
func (s *S3) write(ctx context.Context, c *minio.Client, name string, r io.Reader, size int64) (version string, err error) {
	o := minio.PutObjectOptions{
		ContentType: contentType(path.Ext(name)), ContentDisposition: s.to.ContentDisposition, UserMetadata: s.to.Metadata, UserTags: s.tags, SendContentMd5: true,
	}
	if path.Ext(name) == ".m3u8" {
		o.CacheControl = "no-cache" // it grows while people watch
	}
	if size > partBytes {
		o.PartSize = uint64(max(partBytes, (size+maxParts-1)/maxParts))
	}
	info, err := c.PutObject(ctx, s.to.Bucket, name, r, size, o)
	var answer minio.ErrorResponse
	if errors.As(err, &answer) && answer.Code == "NoSuchKey" {
		err = errors.New("a proxy, not the store, answers 404") // for a new object no store says so
	}
	if err != nil {
		err = s.explain(err)
	}
	return info.VersionID, err
}

// Check returns an error if the bucket cannot be written to, or is away. It reports whether pieces can be there, too:
// other nodes have to find and to read them, and they have to be gone in the end.
func (s *S3) Check(ctx context.Context) (shared bool, err error) {
	name := path.Join(s.cfg.Folder, pieces, "check") // of all recordings, as it may have to stay
	version, err := s.write(ctx, s.once, name, bytes.NewReader(nil), 0)
	if err != nil {
		return false, err
	}
	o, err := s.once.GetObject(ctx, s.to.Bucket, name, minio.GetObjectOptions{})
	if err == nil {
		_, err = io.ReadAll(io.LimitReader(o, 1))
		_ = o.Close()
	}
	var answer minio.ErrorResponse
	if errors.As(err, &answer) && answer.Code == "NoSuchKey" {
		err = nil // another recording that begins has deleted it
	}
	for o := range s.once.ListObjectsIter(ctx, s.to.Bucket, minio.ListObjectsOptions{Prefix: s.prefix}) {
		err = errors.Join(err, o.Err)
	}
	err = errors.Join(err, s.once.RemoveObject(ctx, s.to.Bucket, name, minio.RemoveObjectOptions{VersionID: version}))
	lacking := errors.As(err, &answer) && answer.StatusCode == http.StatusNotImplemented
	if away(err) && !lacking { // that says nothing about the rights of the key
		return false, err
	}
	return err == nil, nil
}

// Put implements Store.
func (s *S3) Put(ctx context.Context, name string, data []byte) error {
	return s.again(ctx, func(error) {}, func() error { return s.putPiece(ctx, name, data) })
}

func (s *S3) putPiece(ctx context.Context, name string, data []byte) error {
	_, err := s.write(ctx, s.client, s.prefix+name, bytes.NewReader(data), int64(len(data)))
	return err
}

// List implements Store.
func (s *S3) List(ctx context.Context) (names []string, err error) {
	err = s.again(ctx, s.cfg.Waits, func() error {
		names = nil
		for o := range s.client.ListObjectsIter(ctx, s.to.Bucket, minio.ListObjectsOptions{Prefix: s.prefix}) {
			if o.Err != nil {
				return o.Err
			}
			names = append(names, strings.TrimPrefix(o.Key, s.prefix))
		}
		return nil
	})
	slices.Sort(names)
	return names, err
}

// Get implements Store.
func (s *S3) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	var data []byte
	err := s.again(ctx, s.cfg.Waits, func() error {
		o, err := s.client.GetObject(ctx, s.to.Bucket, s.prefix+name, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer o.Close()
		data, err = io.ReadAll(io.LimitReader(o, maxPiece))
		return err
	})
	return io.NopCloser(bytes.NewReader(data)), err
}

// Finish implements Store. It replaces an object of that name, as LiveKit's egress does.
func (s *S3) Finish(ctx context.Context, name string, r io.ReaderAt, size int64) (filename, location string, err error) {
	name = path.Clean(strings.TrimLeft(name, "/"))
	name = strings.TrimSuffix(name, path.Ext(name)) + s.cfg.Suffix + path.Ext(name)
	err = s.again(ctx, s.cfg.Waits, func() error {
		_, err := s.write(ctx, s.client, name, io.NewSectionReader(r, 0, size), size)
		return err
	})
	if err != nil {
		return "", "", err
	}
	if size > partBytes { // parts that a node has left which failed while it uploaded
		_ = s.once.RemoveIncompleteUpload(ctx, s.to.Bucket, name)
	}
	return name, s.location(name), nil
}

// location returns the URL of an object.
func (s *S3) location(name string) string {
	at := *s.at
	if s.virtual {
		at.Host = s.to.Bucket + "." + at.Host
		return at.JoinPath(name).String()
	}
	return at.JoinPath(s.to.Bucket, name).String()
}

func contentType(extension string) string {
	switch extension {
	case ".mp4":
		return "video/mp4"
	case ".webm":
		return "video/webm"
	case ".ogg":
		return "audio/ogg"
	case ".mp3":
		return "audio/mpeg"
	case ".mkv":
		return "video/x-matroska"
	case ".ts":
		return "video/mp2t"
	case ".m3u8":
		return "application/vnd.apple.mpegurl"
	}
	return mime.TypeByExtension(extension)
}

// Discard implements Store. It does not wait for the bucket. With versions, all of them are deleted.
func (s *S3) Discard(ctx context.Context) error {
	var all []minio.ObjectInfo
	for _, versions := range []bool{true, false} { // not every store, and not every key, can list versions
		var err error
		all = nil
		for o := range s.client.ListObjectsIter(ctx, s.to.Bucket, minio.ListObjectsOptions{Prefix: s.prefix, WithVersions: versions, Recursive: true}) {
			err = errors.Join(err, o.Err)
			all = append(all, o)
		}
		if err == nil {
			break
		}
		if !versions && refused(err) {
			return nil // a key that cannot list has no pieces there: see Check
		}
		if !versions {
			return fmt.Errorf("pieces in bucket %s not listed: %w", s.to.Bucket, err)
		}
	}
	var failed error
	for _, o := range all {
		version := o.VersionID
		if version == "null" { // the bucket has none
			version = ""
		}
		failed = errors.Join(failed, s.client.RemoveObject(ctx, s.to.Bucket, o.Key, minio.RemoveObjectOptions{VersionID: version}))
	}
	if failed != nil {
		return fmt.Errorf("pieces in bucket %s not deleted: %w", s.to.Bucket, failed)
	}
	return nil
}

// Close closes the connections.
func (s *S3) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}
