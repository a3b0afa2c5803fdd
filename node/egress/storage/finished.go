package storage

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// maxVersions limits how many versions of an object one call of Remove deletes.
const maxVersions = 1000

// Stored describes a file in a Directory or a bucket.
type Stored struct {
	Name     string
	Size     int64
	Modified time.Time
}

// Walk calls fn for each regular file below dir, which need not exist.
func (f Directory) Walk(ctx context.Context, dir string, fn func(Stored)) error {
	return fs.WalkDir(f.root.FS(), dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				fn(Stored{name, info.Size(), info.ModTime()})
			}
		}
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return ctx.Err()
		}
		return err
	})
}

// Walk is like Directory.Walk.
func (s *S3) Walk(ctx context.Context, dir string, fn func(Stored)) error {
	prefix := s.key(dir) + "/"
	return s.walk(ctx, prefix, func(o Stored) {
		o.Name = dir + "/" + strings.TrimPrefix(o.Name, prefix)
		fn(o)
	})
}

// walk names the objects by their keys.
func (s *S3) walk(ctx context.Context, prefix string, fn func(Stored)) error {
	return s.call(ctx, "list", func(ctx context.Context) error {
		for o := range s.client.ListObjectsIter(ctx, s.to.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
			if o.Err != nil {
				return o.Err
			}
			fn(Stored{o.Key, o.Size, o.LastModified})
		}
		return ctx.Err()
	})
}

// Import atomically stores a copy of a file from elsewhere. It leaves the space that recordings need to start.
func (f Directory) Import(file Stored, content io.Reader) error {
	if err := checkFree(freeBytes(f.root.Name()), 2*minFreeBytes+file.Size); err != nil {
		return err
	}
	name, next := cleanName(file.Name), f.at(rand.Text()) // Purge removes what a crash leaves there
	if err := errors.Join(f.root.MkdirAll(path.Dir(next), 0o750), f.root.MkdirAll(path.Dir(name), 0o750)); err != nil {
		return err
	}
	defer func() { _ = f.root.Remove(next) }()
	if err := f.create(next, content); err != nil {
		return err
	}
	if err := f.root.Rename(next, name); err != nil {
		return err
	}
	return errors.Join(f.root.Chtimes(name, file.Modified, file.Modified), f.syncParents(name))
}

// ReadAt fills p from a file, starting at offset.
func (f Directory) ReadAt(_ context.Context, name string, p []byte, offset int64) error {
	file, err := f.root.Open(cleanName(name))
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.ReadAt(p, offset)
	return err
}

// Remove deletes a file if it exists, and its directory if that is then empty.
func (f Directory) Remove(_ context.Context, name string) error {
	name = cleanName(name)
	switch err := f.root.Remove(name); {
	case err == nil:
		_ = f.root.Remove(path.Dir(name))
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// ReadAt is like Directory.ReadAt. p must not be empty. It does not wait for an unavailable bucket.
func (s *S3) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	var o minio.GetObjectOptions
	if err := o.SetRange(offset, offset+int64(len(p))-1); err != nil {
		return err
	}
	err := s.call(ctx, "read from", func(ctx context.Context) error {
		body, _, _, err := minio.Core{Client: s.client}.GetObject(ctx, s.to.Bucket, s.key(name), o)
		if err != nil {
			return err
		}
		defer body.Close()
		_, err = io.ReadFull(body, p)
		return err
	})
	if errorCode(err) == "NoSuchKey" {
		return fs.ErrNotExist
	}
	return err
}

// Remove deletes an object if it exists, and the parts of its unfinished uploads.
func (s *S3) Remove(ctx context.Context, name string) error {
	if err := s.removeVersions(ctx, s.key(name)); err != nil {
		return err
	}
	return s.removeParts(ctx, s.key(name))
}

// removeVersions deletes all versions of an object if the credentials may list them, because a versioned bucket would
// otherwise only hide it.
func (s *S3) removeVersions(ctx context.Context, key string) error {
	return s.call(ctx, "delete a file in", func(ctx context.Context) error {
		versions, err := s.versions(ctx, key)
		if err != nil && !isRefusal(err) {
			return err
		}
		if len(versions) == 0 || len(versions) == 1 && versions[0] == "null" { // deleting a version needs another permission
			versions = []string{""}
		}
		for _, version := range versions {
			if err := s.client.RemoveObject(ctx, s.to.Bucket, key, minio.RemoveObjectOptions{VersionID: version}); err != nil {
				return err
			}
		}
		if len(versions) == maxVersions {
			return errListTooLong
		}
		return nil
	})
}

func (s *S3) versions(ctx context.Context, key string) (ids []string, err error) {
	for o := range s.client.ListObjectsIter(ctx, s.to.Bucket, minio.ListObjectsOptions{Prefix: key, WithVersions: true, Recursive: true}) {
		if o.Err != nil || len(ids) == maxVersions {
			return ids, o.Err
		}
		if o.Key == key {
			ids = append(ids, o.VersionID)
		}
	}
	return ids, ctx.Err() // the iterator ends without an error when ctx is done
}
