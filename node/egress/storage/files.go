package storage

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"path"
	"path/filepath"
)

// Directory stores files under a directory. No name can escape that directory, even through a symlink.
type Directory struct{ *Disk }

// OpenDirectory returns a store for files under dir. It creates dir if necessary.
func OpenDirectory(dir string) (Directory, error) {
	d, err := OpenDisk(dir, "")
	return Directory{d}, err
}

// Write atomically stores a file, replacing any existing file with the same name.
func (f Directory) Write(_ context.Context, name string, data []byte) (location string, err error) {
	return f.replace(name, data, func() error { return nil })
}

// DurableDirectory is a Directory whose writes survive a power failure. They are too slow for a live stream.
type DurableDirectory struct{ Directory }

// Write is like Directory.Write, but syncs the file, and each directory that leads to it.
func (f DurableDirectory) Write(_ context.Context, name string, data []byte) (location string, err error) {
	location, err = f.install(name, func(next string) error { return f.create(next, bytes.NewReader(data)) })
	if err != nil {
		return location, err
	}
	return location, f.syncParents(cleanName(name))
}

// replace writes a temporary file, and renames it unless check returns an error.
func (f Directory) replace(name string, data []byte, check func() error) (location string, err error) {
	return f.install(name, func(next string) error {
		if err := f.root.WriteFile(next, data, 0o640); err != nil {
			return err
		}
		return check()
	})
}

// install has write create a temporary file, and renames that.
func (f Directory) install(name string, write func(next string) error) (location string, err error) {
	if err := CheckSpace(f.root.Name()); err != nil {
		return "", err
	}
	name = cleanName(name)
	if err := f.root.MkdirAll(path.Dir(name), 0o750); err != nil {
		return "", err
	}
	next := path.Join(path.Dir(name), "."+rand.Text()+".next") // unique, because nodes may share the directory
	err = write(next)
	if err == nil {
		err = f.root.Rename(next, name)
	}
	if err != nil {
		return "", errors.Join(err, f.root.Remove(next))
	}
	return f.Location(name), nil
}

// Location returns the path of a file.
func (f Directory) Location(name string) string { return filepath.Join(f.root.Name(), cleanName(name)) }

// OpenFiles returns a store for files in a bucket. It returns an error if the bucket will never accept a file.
func OpenFiles(ctx context.Context, b Bucket) (*S3, error) {
	s, err := OpenS3(b)
	if err != nil {
		return nil, err
	}
	if _, err := s.Check(ctx); err != nil && !isOutage(err) {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Write stores a file, replacing any existing file with the same name. It retries until ctx is done.
func (s *S3) Write(ctx context.Context, name string, data []byte) (location string, err error) {
	name = s.key(name)
	err = s.retry(ctx, s.cfg.OnWait, func() error {
		_, err := s.write(ctx, s.client, name, bytes.NewReader(data), int64(len(data)))
		return err
	})
	return s.location(name), err
}

// Location returns the URL of a file.
func (s *S3) Location(name string) string { return s.location(s.key(name)) }
