package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"maille/node/limits/destination"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Bucket describes the S3 destination of a recording. All fields are required unless noted.
type Bucket struct {
	To *livekit.S3Upload
	// Default, which may be nil, replaces To if it covers it. All names are then confined to Subdirectory, which may be "".
	Default      *Default
	Subdirectory string
	// Dir is the directory of the final file. The chunks are stored in a subdirectory of it, under the name ID.
	Dir, ID string
	// HasChunks is set if the bucket is known to have received chunks. A refusal to list them then fails their deletion.
	HasChunks bool
	// Suffix is inserted before the file's extension if a recording has several files.
	Suffix string
	// Dial opens the connections to the S3 server.
	Dial destination.Dial
	// Resolve returns the addresses of a host.
	Resolve destination.Resolver
	// Destinations restricts the addresses of the S3 server.
	Destinations destination.Policy
	// Proxy selects the operator's proxy for a request, like http.Transport.Proxy. It may be nil.
	Proxy func(*http.Request) (*url.URL, error)
	// Unit is the recording, which fails if an upload panics.
	Unit *fault.Unit
	// OnWait is called with the error when an operation has to wait for the bucket, and with nil when the wait is over.
	OnWait func(err error)
	// Leave is closed to stop waiting for the bucket.
	Leave <-chan struct{}
}

// S3 stores a recording in a bucket. The chunks are objects stored next to the final file. If the bucket is
// unresponsive or busy, operations are retried until their context is done.
type S3 struct {
	cfg        Bucket
	to         *livekit.S3Upload
	client     *minio.Client
	once       *minio.Client // does not retry requests
	transport  *transport
	at         *url.URL
	virtual    bool // the bucket name is part of the host name
	tags       map[string]string
	prefix     string // key prefix of the chunks
	isDefault  bool
	updates    updates
	encryption *encryption // nil leaves encryption to the bucket
	hasChunks  atomic.Bool // see Bucket.HasChunks
}

const (
	// partTries is how many times a single request is attempted, over a few seconds, before the whole upload is
	// retried.
	partTries = 10
	// partBytes is the multipart upload part size, and therefore how much of a file is in memory during an upload.
	// Larger parts are used if the file would need more than maxParts, because some stores accept at most 1,000.
	partBytes = 16 << 20
	maxParts  = 1000
	// maxChunkSize limits the size of a chunk, which holds 5 s of media, in bytes.
	maxChunkSize = 256 << 20
	// maxListSize limits the memory for the list of a recording's chunks, in bytes. A week of chunks takes a third of it.
	// Each entry counts as entrySize bytes plus its text.
	maxListSize, entrySize = 64 << 20, 64
	// listTimeout ends a listing whose pages never end.
	listTimeout = 10 * time.Minute
)

// OpenS3 returns the store for a recording. It performs a DNS lookup but sends nothing to the store.
func OpenS3(cfg Bucket) (*S3, error) {
	creds := credentials.NewStaticV4(cfg.To.AccessKey, cfg.To.Secret, cfg.To.SessionToken)
	isDefault := cfg.Default.Covers(cfg.To)
	if isDefault {
		if creds = cfg.Default.credentials; creds == nil {
			return nil, errNoCredentials
		}
		cfg.To, cfg.Destinations = cfg.Default.upload(cfg.To), destination.Policy{} // the operator chose this endpoint
	}
	s := &S3{cfg: cfg, to: cfg.To, isDefault: isDefault}
	s.prefix = s.key(path.Join(cfg.Dir, unfinishedDir, cfg.ID)) + "/"
	s.hasChunks.Store(cfg.HasChunks)
	var err error
	if s.at, err = endpoint(s.to.Endpoint); err != nil {
		return nil, err
	}
	if s.tags, _, err = ParseTags(s.to.Tagging); err != nil {
		return nil, err
	}
	if s.transport, err = newTransport(cfg, s.at.Scheme == "https"); err != nil {
		return nil, err
	}
	s.virtual, s.encryption = virtual(cfg, s.at), cfg.Default.encryptionOf(s.to.Bucket, s.at)
	if s.client, err = s.newClient(creds, partTries); err == nil {
		s.once, err = s.newClient(creds, 1)
	}
	return s, err
}

// key returns the object key for a name from a request.
func (s *S3) key(name string) string {
	if s.isDefault {
		return path.Join(s.cfg.Default.cfg.Prefix, s.relative(name))
	}
	return s.relative(name)
}

// relative returns a name as backends see it, which is without record.s3.prefix.
func (s *S3) relative(name string) string {
	if s.isDefault {
		return path.Join(s.cfg.Subdirectory, confine(name))
	}
	return cleanName(name)
}

// retry calls do until it succeeds or fails permanently, or until ctx is done or cfg.Leave is closed.
func (s *S3) retry(ctx context.Context, onWait func(error), do func() error) error {
	var last error
	for failures := 1; ; failures++ {
		err := do()
		switch {
		case err == nil:
			onWait(nil)
			return nil
		case isPermanent(err):
			return err
		case last == nil || ctx.Err() == nil:
			last = err
			onWait(err)
		}
		select {
		case <-ctx.Done():
		case <-s.cfg.Leave:
		case <-time.After(retryBackoff.Delay(failures - 1)):
			continue
		}
		return fmt.Errorf("%w: %w", ErrUnavailable, last)
	}
}

// write stores an object.
func (s *S3) write(ctx context.Context, c *minio.Client, name string, r io.Reader, size int64) (version string, err error) {
	info, err := s.put(ctx, c, name, r, size, s.putOptions(name))
	return info.VersionID, err
}

// putOptions returns the options for storing an object. They include an MD5 checksum, which buckets with Object Lock
// require. Only fileUpload uses multipart uploads, because their parts need a marker.
func (s *S3) putOptions(name string) minio.PutObjectOptions {
	o := minio.PutObjectOptions{
		ContentType: contentType(path.Ext(name)), ContentDisposition: s.to.ContentDisposition, UserMetadata: s.to.Metadata, UserTags: s.tags, SendContentMd5: true,
		DisableMultipart: true,
	}
	if path.Ext(name) == ".m3u8" {
		o.CacheControl = "no-cache" // the playlist grows while viewers watch
	}
	return o
}

// put is the only way in which objects are written.
func (s *S3) put(ctx context.Context, c *minio.Client, name string, r io.Reader, size int64, o minio.PutObjectOptions) (info minio.UploadInfo, err error) {
	if err := checkUpload(s.to, name); err != nil {
		return info, err
	}
	if s.encryption != nil {
		return s.putEncrypted(ctx, c, name, r, size, o)
	}
	return s.upload(ctx, c, name, r, size, o)
}

func (s *S3) upload(
	ctx context.Context, c *minio.Client, name string, r io.Reader, size int64, o minio.PutObjectOptions,
) (info minio.UploadInfo, err error) {
	err = s.call(ctx, "write recording to", func(ctx context.Context) (err error) {
		if info, err = c.PutObject(ctx, s.to.Bucket, name, r, size, o); errorCode(err) == "NoSuchKey" { // no store returns this for a new object
			return errNotAStore
		}
		return err
	})
	return info, err
}

// read returns at most limit bytes of an object.
func (s *S3) read(ctx context.Context, c *minio.Client, name string, limit int64) (data []byte, err error) {
	err = s.call(ctx, "read from", func(ctx context.Context) error {
		o, err := c.GetObject(ctx, s.to.Bucket, name, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer o.Close()
		data, err = io.ReadAll(io.LimitReader(o, limit))
		return err
	})
	return data, err
}

// chunk identifies one version of a chunk in the bucket.
type chunk struct {
	name, version string
	size          int64
}

// chunkName matches the names that recordings give their chunks. Errors quote these names, so a server must not be able
// to put other text in them.
var chunkName = regexp.MustCompile(`^[0-9A-Za-z._-]{1,64}$`)

// chunks lists the recording's chunks and markers whose names have a prefix, with or without their older versions.
func (s *S3) chunks(ctx context.Context, c *minio.Client, prefix string, versions bool) (all []chunk, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = s.call(ctx, "list chunks in", func(ctx context.Context) error {
		size := 0
		options := minio.ListObjectsOptions{Prefix: s.prefix + prefix, WithVersions: versions, Recursive: true}
		for o := range c.ListObjectsIter(ctx, s.to.Bucket, options) {
			if o.Err != nil {
				return o.Err
			}
			if size += entrySize + len(o.Key) + len(o.VersionID); size > maxListSize {
				return errListTooLong
			}
			if name, ok := strings.CutPrefix(o.Key, s.prefix); ok && chunkName.MatchString(name) {
				all = append(all, chunk{name, o.VersionID, o.Size})
			}
		}
		return ctx.Err() // the iterator ends without an error when ctx is done
	})
	return all, err
}

// remove deletes a version of an object, or the object itself if the bucket is not versioned.
func (s *S3) remove(ctx context.Context, c *minio.Client, name, version string) error {
	return s.call(ctx, "delete chunks in", func(ctx context.Context) error {
		return c.RemoveObject(ctx, s.to.Bucket, name, minio.RemoveObjectOptions{VersionID: version})
	})
}

// Check returns an error if the bucket is not writable or is unreachable. It also reports whether the bucket can hold
// chunks, which requires that other nodes can list and read them and that they can be deleted afterwards.
func (s *S3) Check(ctx context.Context) (shared bool, err error) {
	name := s.key(path.Join(s.cfg.Dir, unfinishedDir, "check")) // shared by all recordings, since deleting it may not be allowed
	version, err := s.write(ctx, s.once, name, bytes.NewReader(nil), 0)
	if err != nil {
		return false, err
	}
	if _, err = s.read(ctx, s.once, name, 1); errorCode(err) == "NoSuchKey" {
		err = nil // a concurrent check has deleted the object
	}
	_, listErr := s.chunks(ctx, s.once, "", false)
	err = errors.Join(err, listErr, s.remove(ctx, s.once, name, version))
	var resp minio.ErrorResponse
	unsupported := errors.As(err, &resp) && resp.StatusCode == http.StatusNotImplemented
	if isOutage(err) && !unsupported { // an outage says nothing about the key's permissions
		return false, err
	}
	return err == nil, nil
}

// Put implements Store.
func (s *S3) Put(ctx context.Context, name string, data []byte) error {
	return s.retry(ctx, func(error) {}, func() error { return s.putChunk(ctx, name, data) })
}

func (s *S3) putChunk(ctx context.Context, name string, data []byte) error {
	_, err := s.write(ctx, s.client, s.prefix+name, bytes.NewReader(data), int64(len(data)))
	if err == nil {
		s.hasChunks.Store(true)
	}
	return err
}

// List implements Store.
func (s *S3) List(ctx context.Context) ([]string, error) {
	sizes, err := s.sizes(ctx, s.cfg.OnWait)
	return slices.Sorted(maps.Keys(sizes)), err
}

// sizes returns the size of each chunk, by name.
func (s *S3) sizes(ctx context.Context, onWait func(error)) (sizes map[string]int64, err error) {
	err = s.retry(ctx, onWait, func() error {
		all, err := s.chunks(ctx, s.client, "", false)
		sizes = make(map[string]int64)
		for _, c := range all {
			if !isMarker(c.name) {
				sizes[c.name] = c.size
			}
		}
		return err
	})
	return sizes, err
}

// Get implements Store.
func (s *S3) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	var data []byte
	err := s.retry(ctx, s.cfg.OnWait, func() (err error) {
		data, err = s.read(ctx, s.client, s.prefix+name, maxChunkSize)
		return err
	})
	if errorCode(err) == "NoSuchKey" {
		return nil, fmt.Errorf("chunk %s: %w", name, fs.ErrNotExist)
	}
	return io.NopCloser(bytes.NewReader(data)), err
}

// Name returns the name that Finish and Offer give to a file.
func (s *S3) Name(name string) string { return s.relative(s.withSuffix(name)) }

func (s *S3) withSuffix(name string) string {
	return strings.TrimSuffix(name, path.Ext(name)) + s.cfg.Suffix + path.Ext(name)
}

// Finish writes a final file from size bytes of r, which it may read more than once. It replaces any object with the
// same name, as LiveKit Egress does.
func (s *S3) Finish(ctx context.Context, name string, r io.ReaderAt, size int64) (Placed, error) {
	return s.finish(ctx, s, name, r, size)
}

func (s *S3) finish(ctx context.Context, log uploadLog, name string, r io.ReaderAt, size int64) (Placed, error) {
	u := &fileUpload{s: s, log: log, key: s.key(s.withSuffix(name)), content: r, size: size}
	err := s.retry(ctx, s.cfg.OnWait, func() error {
		if err := u.prepare(ctx); err != nil {
			return err
		}
		return u.attempt(ctx, s.client)
	})
	if err != nil {
		return Placed{}, err
	}
	u.tidy(ctx)
	return Placed{s.Name(name), s.location(u.key)}, nil
}

// location returns the URL of an object.
func (s *S3) location(name string) string {
	at := *s.at
	if s.virtual {
		at.Host, at.Path = s.to.Bucket+"."+at.Host, path.Join("/", at.Path, name)
	} else {
		at.Path = path.Join("/", at.Path, s.to.Bucket, name)
	}
	return at.String()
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
	case ".json":
		return "application/json"
	case ".ts":
		return "video/mp2t"
	case ".m3u8":
		return "application/vnd.apple.mpegurl"
	}
	return mime.TypeByExtension(extension)
}

// Discard deletes all chunks and markers, and the parts of unfinished uploads.
func (s *S3) Discard(ctx context.Context) error {
	parts := s.abortNoted(ctx, s)
	return cmp.Or(s.deleteIf(ctx, func(name string) bool { return parts == nil || !isUploadMarker(name) }), parts)
}

// unlessUnused drops the error of a listing if the bucket has no chunks. Credentials that cannot list store none; see
// Check.
func (s *S3) unlessUnused(err error) error {
	if errorCode(err) == "NoSuchBucket" || (isPermanent(err) || isRefusal(err)) && !s.hasChunks.Load() {
		return nil
	}
	return err
}

// deleteIf deletes chunks and markers, with all of their versions. It does not wait for an unavailable bucket.
func (s *S3) deleteIf(ctx context.Context, doomed func(name string) bool) error {
	all, err := s.chunks(ctx, s.client, "", true)
	if isRefusal(err) { // some servers and credentials cannot list versions
		all, err = s.chunks(ctx, s.client, "", false)
	}
	if err != nil {
		return s.unlessUnused(err)
	}
	var failed error
	for _, c := range all {
		if c.version == "null" { // the bucket is not versioned
			c.version = ""
		}
		if doomed(c.name) {
			failed = cmp.Or(failed, s.remove(ctx, s.client, s.prefix+c.name, c.version))
		}
	}
	return failed
}

// Close closes the connections.
func (s *S3) Close() error {
	s.transport.close()
	return nil
}
