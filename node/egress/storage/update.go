package storage

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
)

// maxUpdateSize limits the size of a file that Update reads, in bytes. An HLS playlist of 1-second segments reaches it
// after about a week. A node that takes over then starts a second playlist.
const maxUpdateSize = 64 << 20

// readLimited returns the content of r, or nil if it is larger than maxUpdateSize.
func readLimited(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxUpdateSize+1))
	if err != nil || len(data) > maxUpdateSize {
		return nil, err
	}
	return data, nil
}

// cleanName returns the form in which a file's name is stored.
func cleanName(name string) string { return path.Clean(strings.TrimLeft(name, "/")) }

// errChanged reports that another node wrote a file between the read and the write of an update.
var errChanged = errors.New("the file was changed concurrently")

// Update replaces a file that other nodes may write too with the result of change, unless change returns an error.
// change receives the current content, or nil if it may not be read, and exists is false if the file is known to be
// missing. It is called again if the file changes in the meantime.
//
// The last comparison and the rename are two steps. A lock would join them, but a node that freezes while it holds the
// lock would block its successor.
func (f Directory) Update(ctx context.Context, name string, change func(current []byte, exists bool) ([]byte, error)) (location string, err error) {
	for {
		current, err := f.read(name)
		if err != nil {
			return "", err
		}
		data, err := change(current.data, !current.missing)
		if err != nil {
			return "", err
		}
		location, err := f.replace(name, data, func() error {
			if again, err := f.read(name); err != nil || bytes.Equal(again.data, current.data) {
				return err
			}
			return errChanged
		})
		if !errors.Is(err, errChanged) || ctx.Err() != nil {
			return location, err
		}
	}
}

func (f Directory) read(name string) (revision, error) {
	file, err := f.root.Open(cleanName(name))
	if missing := errors.Is(err, fs.ErrNotExist); missing || errors.Is(err, fs.ErrPermission) {
		return revision{missing: missing}, nil
	}
	if err != nil {
		return revision{}, err
	}
	defer file.Close()
	data, err := readLimited(file)
	return revision{data: data}, err
}

// Size returns the size of a file in bytes.
func (f Directory) Size(_ context.Context, name string) (int64, error) {
	info, err := f.root.Stat(cleanName(name))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// revision is what a node knows about a file or an object.
type revision struct {
	data    []byte
	etag    string // "" if unknown
	missing bool
}

// updates is the state that S3.Update keeps between calls.
type updates struct {
	written map[string]revision // by key, so that an unchanged object is not downloaded
	// writeOnly is set once the store has refused to return an object that exists, and unconditional once it has refused
	// a condition that held.
	writeOnly, unconditional bool
}

// Update is like Directory.Update. It is atomic if the store supports conditional writes, and retries until ctx is done.
// It must not be called concurrently.
func (s *S3) Update(ctx context.Context, name string, change func(current []byte, exists bool) ([]byte, error)) (location string, err error) {
	name = s.key(name)
	var declined error
	var refused *revision // the revision on which a conditional write has failed
	err = s.retry(ctx, s.cfg.OnWait, func() error {
		current, err := s.revision(ctx, name)
		if err != nil {
			return err
		}
		var data []byte
		if data, declined = change(current.data, !current.missing); declined != nil {
			return nil
		}
		if refused != nil && refused.etag == current.etag && refused.missing == current.missing {
			s.updates.unconditional = true
		}
		ctx, conditional := ctx, !s.updates.unconditional && (current.missing || current.etag != "")
		if conditional {
			ctx = ifUnchanged(ctx, object{exists: !current.missing, etag: current.etag})
		}
		o := s.putOptions(name)
		// The client must not retry by itself: each attempt has to start with a read.
		info, err := s.put(ctx, s.once, name, bytes.NewReader(data), int64(len(data)), o)
		if conditional && isRefusal(err) {
			refused = &current
			return errChanged
		}
		if err == nil {
			if s.updates.written == nil {
				s.updates.written = make(map[string]revision)
			}
			s.updates.written[name] = revision{data: data, etag: info.ETag}
		}
		return err
	})
	if declined != nil {
		return "", declined
	}
	return s.location(name), err
}

// revision reads an object. It returns the zero revision if the store does not allow that.
func (s *S3) revision(ctx context.Context, name string) (r revision, err error) {
	if s.updates.writeOnly {
		return r, nil
	}
	written, exists := s.updates.written[name]
	err = s.call(ctx, "read from", func(ctx context.Context) error {
		var o minio.GetObjectOptions
		if written.etag != "" {
			_ = o.SetMatchETagExcept(written.etag) // fails only for an empty ETag
		}
		body, info, _, err := minio.Core{Client: s.once}.GetObject(ctx, s.to.Bucket, name, o)
		if err != nil {
			return err
		}
		defer body.Close()
		r.etag = info.ETag
		r.data, err = readLimited(body)
		return err
	})
	switch status := statusCode(err); {
	case status == http.StatusNotModified:
		return written, nil
	case errorCode(err) == "NoSuchKey":
		return revision{missing: true}, nil
	case isRefusal(err): // without s3:ListBucket, this is also the response for a missing object
		s.updates.writeOnly = exists
		return revision{}, nil
	}
	return r, err
}

// statusCode returns the HTTP status in err, or 0 if the store did not respond.
func statusCode(err error) int {
	resp, _ := errors.AsType[minio.ErrorResponse](err)
	return resp.StatusCode
}

// isRefusal reports whether the store has responded, and would respond to the same request with the same error.
func isRefusal(err error) bool {
	status := statusCode(err)
	return status == http.StatusNotImplemented || status != 0 && isPermanent(err)
}

// Size returns the size of an object in bytes.
func (s *S3) Size(ctx context.Context, name string) (size int64, err error) {
	err = s.call(ctx, "read from", func(ctx context.Context) error {
		info, err := s.client.StatObject(ctx, s.to.Bucket, s.key(name), minio.StatObjectOptions{})
		size = info.Size
		return err
	})
	return size, err
}
