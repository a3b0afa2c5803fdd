package storage

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

const (
	// uploadMarker starts the name of a marker that exists while a multipart upload may have parts. It contains the key.
	uploadMarker = ".upload-"
	// maxKeySize is the limit of Amazon S3, in bytes.
	maxKeySize = 1024
	// maxUploads limits how many uploads of one key are aborted in one call. It is the size of a page.
	maxUploads = 1000
	// abortAction describes the requests of this file to S3.call.
	abortAction = "abort unfinished uploads in"
)

// uploadPrefix returns how the markers of a key's uploads start.
func uploadPrefix(key string) string {
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s%x-", uploadMarker, sum[:8])
}

func isUploadMarker(name string) bool { return strings.HasPrefix(name, uploadMarker) }

// uploadLog keeps the upload markers of a recording: in the bucket if that holds its chunks, and otherwise on the disk.
type uploadLog interface {
	noteUpload(ctx context.Context, marker, key string) error
	forgetUpload(ctx context.Context, marker string) error
	// notedUploads returns the key of each marker.
	notedUploads(ctx context.Context) (map[string]string, error)
}

// fileUpload is the upload of a final file, with all of its attempts.
type fileUpload struct {
	s       *S3
	log     uploadLog
	key     string
	content io.ReaderAt
	size    int64

	marker   string // "" until it is written
	attempts int
}

// prepare writes the marker if the file needs a multipart upload. It must precede each attempt.
func (u *fileUpload) prepare(ctx context.Context) error {
	if u.size <= partBytes {
		return nil
	}
	if u.marker == "" {
		u.marker = uploadPrefix(u.key) + rand.Text()
	}
	return u.log.noteUpload(ctx, u.marker, u.key) // again, in case another node has aborted the last attempt
}

func (u *fileUpload) attempt(ctx context.Context, c *minio.Client) error {
	u.attempts++
	o := u.s.putOptions(u.key)
	if u.size > partBytes {
		o.DisableMultipart, o.PartSize = false, uint64(max(partBytes, (u.size+maxParts-1)/maxParts))
	}
	_, err := u.s.put(ctx, c, u.key, io.NewSectionReader(u.content, 0, u.size), u.size, o)
	return err
}

// tidy follows a successful attempt. It aborts the key's other uploads, and deletes the marker unless parts may remain.
// The deletion of the chunks retries what fails here, and reports it.
func (u *fileUpload) tidy(ctx context.Context) {
	if u.marker == "" {
		return
	}
	if found, err := u.s.abortUploads(ctx, u.s.once, u.key); err == nil || !found && isRefusal(err) && u.attempts == 1 {
		_ = u.log.forgetUpload(ctx, u.marker)
	}
}

// abortUploads deletes the parts of a key's unfinished uploads, and reports whether it has seen any.
func (s *S3) abortUploads(ctx context.Context, c *minio.Client, key string) (found bool, err error) {
	err = s.call(ctx, abortAction, func(ctx context.Context) error {
		core := minio.Core{Client: c}
		list, err := core.ListMultipartUploads(ctx, s.to.Bucket, key, "", "", "", maxUploads)
		if errorCode(err) == "NoSuchUpload" { // some stores report an empty list so
			return nil
		}
		for _, u := range list.Uploads {
			if u.Key != key { // a longer key, so the list has all uploads of this one
				return err
			}
			found = true
			if err := core.AbortMultipartUpload(ctx, s.to.Bucket, key, u.UploadID); err != nil && errorCode(err) != "NoSuchUpload" {
				return err
			}
		}
		if list.IsTruncated {
			return errListTooLong
		}
		return err
	})
	return found, err
}

// abortNoted aborts the uploads that have a marker, and deletes those markers.
func (s *S3) abortNoted(ctx context.Context, log uploadLog) error {
	keys, err := log.notedUploads(ctx)
	for marker, key := range keys {
		var failed error
		if strings.HasPrefix(marker, uploadPrefix(key)) { // otherwise it is truncated, and its upload never started
			_, failed = s.abortUploads(ctx, s.client, key)
		}
		if failed == nil {
			failed = log.forgetUpload(ctx, marker)
		}
		if err == nil {
			err = failed
		}
	}
	return err
}

// removeParts is like abortUploads, but also succeeds with credentials that cannot list uploads, if no recording in the
// key's directory has a marker for the key.
func (s *S3) removeParts(ctx context.Context, key string) error {
	found, err := s.abortUploads(ctx, s.client, key)
	if found || !isRefusal(err) {
		return err
	}
	marked := false
	if err := s.walk(ctx, path.Join(path.Dir(key), unfinishedDir)+"/", func(o Stored) {
		marked = marked || strings.HasPrefix(path.Base(o.Name), uploadPrefix(key))
	}); err != nil {
		return err
	}
	if marked {
		return err
	}
	return nil
}

// CheckUploads returns an error if the credentials cannot list unfinished uploads. It changes nothing, and so cannot
// tell whether they can abort one.
func (s *S3) CheckUploads(ctx context.Context) error {
	_, err := s.abortUploads(ctx, s.once, s.key(path.Join(unfinishedDir, "check")))
	return err
}

func (s *S3) noteUpload(ctx context.Context, marker, key string) error {
	_, err := s.write(ctx, s.once, s.prefix+marker, bytes.NewReader([]byte(key)), int64(len(key)))
	return err
}

func (s *S3) forgetUpload(ctx context.Context, marker string) error {
	return s.remove(ctx, s.once, s.prefix+marker, "")
}

func (s *S3) notedUploads(ctx context.Context) (map[string]string, error) {
	markers, err := s.chunks(ctx, s.client, uploadMarker, false)
	keys := make(map[string]string)
	for _, m := range markers {
		switch key, failed := s.read(ctx, s.client, s.prefix+m.name, maxKeySize); {
		case failed == nil:
			keys[m.name] = string(key)
		case errorCode(failed) != "NoSuchKey": // otherwise its upload has just ended
			return keys, failed
		}
	}
	return keys, s.unlessUnused(err)
}

func (d *Disk) noteUpload(_ context.Context, marker, key string) error {
	return errors.Join(d.root.MkdirAll(d.at(""), 0o750), d.root.WriteFile(d.at(marker), []byte(key), 0o640))
}

func (d *Disk) forgetUpload(_ context.Context, marker string) error {
	return d.root.RemoveAll(d.at(marker))
}

func (d *Disk) notedUploads(context.Context) (map[string]string, error) {
	entries, err := d.entries()
	keys := make(map[string]string)
	for _, e := range slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !isUploadMarker(e.Name()) }) {
		key, failed := d.root.ReadFile(d.at(e.Name()))
		if failed != nil {
			return keys, failed
		}
		keys[e.Name()] = string(key)
	}
	return keys, err
}
