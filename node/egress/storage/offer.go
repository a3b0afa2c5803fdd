package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"slices"

	"github.com/minio/minio-go/v7"
)

// Finish is like S3.Finish.
func (c *Copied) Finish(ctx context.Context, name string, r io.ReaderAt, size int64) (Placed, error) {
	if c.Shared() {
		return c.S3.Finish(ctx, name, r, size)
	}
	return c.finish(ctx, c.disk, name, r, size)
}

// Offer stores a version of the file under its requested name, or returns ErrTaken. mayCreate allows it to create the
// file although chunks may have been deleted. Without that, a file that its owner has deleted could return.
func (c *Copied) Offer(ctx context.Context, name string, r io.ReaderAt, v Version, mayCreate bool) (Placed, error) {
	shares, err := c.shares(ctx)
	if err != nil {
		return Placed{}, err
	}
	if !shares { // no other node can continue these chunks
		return c.Finish(ctx, name, r, v.Size)
	}
	v.Pending = true
	file := &fileUpload{s: c.S3, log: c.S3, key: c.key(c.withSuffix(name)), content: r, size: v.Size}
	o := &offer{S3: c.S3, file: file, version: v, mayCreate: mayCreate, conditional: true}
	c.disk.Announce() // so that this node concludes its marker if it crashes
	err = c.retry(ctx, c.cfg.OnWait, func() error {
		if err := c.announce(ctx); err != nil {
			return err
		}
		return o.attempt(ctx)
	})
	switch {
	case err == nil:
		file.tidy(ctx)
		_ = c.conclude(ctx, v) // otherwise Versions does it later
		return Placed{c.Name(name), c.location(file.key)}, nil
	case !errors.Is(err, ErrUnavailable):
		_ = c.remove(ctx, c.once, c.prefix+v.marker(), "")
	}
	return Placed{}, err
}

// offer is the state of a call of Offer.
type offer struct {
	*S3
	file      *fileUpload
	version   Version
	mayCreate bool
	// conditional is cleared if the store rejects conditions. uploaded is set once an attempt may have written the
	// file.
	conditional, uploaded bool
}

// attempt writes the marker before it reads the others, and a node that deletes chunks removes the markers before it
// looks for new ones. So at least one of the two sees the other.
func (o *offer) attempt(ctx context.Context) error {
	current, err := o.stat(ctx, o.file.key)
	if err != nil {
		return err
	}
	// The marker shows whether the store accepts conditions, before a large upload depends on that.
	err = o.conditionally(ctx, object{}, func(ctx context.Context) error { return o.mark(ctx, o.version.marker()) })
	if err != nil && !errors.Is(err, errChanged) { // which means that an earlier attempt has written it
		return err
	}
	m, err := o.markers(ctx)
	if err != nil {
		return err
	}
	if !o.uploaded { // or the marker would claim any object that has the same size
		m.versions = slices.DeleteFunc(m.versions, func(v Version) bool { return v == o.version })
	}
	if !m.allow(o.version, current, o.mayCreate) {
		return ErrTaken
	}
	client := o.once // without retries, so that each attempt starts with the checks above
	if o.file.size > partBytes {
		client = o.client
	}
	if err := o.file.prepare(ctx); err != nil {
		return err
	}
	err = o.conditionally(ctx, current, func(ctx context.Context) error { return o.file.attempt(ctx, client) })
	if !errors.Is(err, errChanged) {
		o.uploaded = true
		return err
	}
	now, statErr := o.stat(ctx, o.file.key)
	o.conditional = statErr != nil || now != current // some stores fail conditions that hold
	return err
}

// conditionally calls write on the condition that the object is unchanged, and returns errChanged if it is not. Stores
// report that as 412, 409 or 404. If the store rejects the request otherwise, write is called without the condition.
func (o *offer) conditionally(ctx context.Context, current object, write func(context.Context) error) error {
	if o.conditional {
		err := write(ifUnchanged(ctx, current))
		switch status := statusCode(err); {
		case status == http.StatusPreconditionFailed, status == http.StatusConflict, errors.Is(err, errNotAStore):
			return errChanged
		case !isRefusal(err):
			return err
		}
		o.conditional = false
	}
	return write(ctx)
}

func (s *S3) stat(ctx context.Context, key string) (o object, err error) {
	err = s.call(ctx, "read from", func(ctx context.Context) error {
		info, err := s.once.StatObject(ctx, s.to.Bucket, key, minio.StatObjectOptions{})
		o = object{err == nil, info.Size, info.ETag}
		return err
	})
	if isRefusal(err) { // a key whose permissions cover only some prefixes gets 403 instead of 404
		return object{}, nil
	}
	return o, err
}

func (s *S3) mark(ctx context.Context, marker string) error {
	_, err := s.write(ctx, s.once, s.prefix+marker, bytes.NewReader(nil), 0)
	return err
}

// legacyFirstChunk stands in for openMarker in a recording that v1.3.0 or earlier has started.
const legacyFirstChunk = "000-000000.mkv"

func (s *S3) markers(ctx context.Context) (m markers, err error) {
	all, err := s.chunks(ctx, s.once, ".", false)
	if err != nil {
		return m, err
	}
	for _, c := range all {
		if v, ok := parseMarker(c.name); ok {
			m.versions = append(m.versions, v)
		}
		m.open = m.open || c.name == openMarker
	}
	for _, name := range []string{openMarker, legacyFirstChunk} { // a store may list a new object late
		if !m.open && err == nil {
			var o object
			o, err = s.stat(ctx, s.prefix+name)
			m.open = o.exists
		}
	}
	return m, err
}

// conclude records that a version is no longer pending.
func (s *S3) conclude(ctx context.Context, v Version) error {
	pending := v.marker()
	v.Pending = false
	if err := s.mark(ctx, v.marker()); err != nil {
		return err
	}
	return s.remove(ctx, s.once, s.prefix+pending, "")
}

// Versions returns the versions of the file that nodes have offered. It concludes those of the given node, which must
// not be uploading one.
func (c *Copied) Versions(ctx context.Context, node string) ([]Version, error) {
	shares, err := c.shares(ctx)
	if err != nil || !shares {
		return nil, err
	}
	var m markers
	err = c.retry(ctx, c.cfg.OnWait, func() (err error) {
		m, err = c.markers(ctx)
		for i, v := range m.versions {
			if v.Pending && v.Node == node && err == nil {
				err, m.versions[i].Pending = c.conclude(ctx, v), false
			}
		}
		return err
	})
	return m.versions, err
}

// StoredSize returns the size of a finished file, or 0 if it does not exist.
func (s *S3) StoredSize(ctx context.Context, filename string) (int64, error) {
	if s.isDefault {
		filename = path.Join(s.cfg.Default.cfg.Prefix, filename)
	}
	o, err := s.stat(ctx, filename)
	return o.size, err
}

// Retire deletes chunks that finished files hold, and the parts of unfinished uploads. known is the result of Versions.
// If another version has appeared since, Retire deletes nothing and returns ErrTaken. Afterwards, no version can replace
// the file.
func (c *Copied) Retire(ctx context.Context, chunks []string, known []Version) error {
	if err := c.finishCopying(ctx); err != nil {
		return err
	}
	shares, err := c.shares(ctx)
	var parts error // does not keep the chunks
	if err == nil && (shares || c.hasChunks.Load()) {
		if err = c.seal(ctx, chunks, known); err == nil {
			parts = c.abortNoted(ctx, c.S3)
			err = c.deleteChunks(ctx, chunks, parts != nil)
		}
	}
	if err != nil {
		return err
	}
	return cmp.Or(parts, c.abortNoted(ctx, c.disk), c.disk.Retire(ctx, chunks, nil))
}

// seal deletes the markers that allow another version, and returns ErrTaken if one has appeared.
func (s *S3) seal(ctx context.Context, chunks []string, known []Version) error {
	names := []string{openMarker}
	if slices.Contains(chunks, legacyFirstChunk) {
		names = append(names, legacyFirstChunk)
	}
	for _, v := range known {
		names = append(names, v.marker())
	}
	for _, name := range names {
		if err := s.remove(ctx, s.client, s.prefix+name, ""); err != nil {
			return err
		}
	}
	switch m, err := s.markers(ctx); {
	case err != nil:
		return err
	case slices.ContainsFunc(m.versions, func(v Version) bool { return !slices.Contains(known, v) }):
		return ErrTaken
	}
	return nil
}

// deleteChunks also deletes the markers, except for those of uploads if their parts remain.
func (s *S3) deleteChunks(ctx context.Context, chunks []string, partsRemain bool) error {
	doomed := make(map[string]bool)
	for _, name := range chunks {
		doomed[name] = true
	}
	return s.deleteIf(ctx, func(name string) bool {
		return doomed[name] || isMarker(name) && !(partsRemain && isUploadMarker(name))
	})
}
