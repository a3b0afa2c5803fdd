package footage

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"

	"maille/node/egress/file"
	"maille/node/egress/storage"
)

// Joined is a file in temporary storage. Its header is known only after its body has been written.
type Joined struct {
	file.Joined
	Size int64
	body *os.File
}

// Join writes the selection to a file in the directory temp, without transcoding it. The caller must close the result.
func (s *Selection) Join(ctx context.Context, preferred file.Kind, temp string) (*Joined, error) {
	body, err := os.CreateTemp(temp, "recording-*")
	if err != nil {
		return nil, err
	}
	out := &Joined{body: body}
	out.Joined, err = file.Join(s.Samples(ctx), s.Tracks(), preferred, s.end-s.from, storage.Guard(body, temp))
	if err = cmp.Or(s.err, err); err == nil {
		out.Size, err = body.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		return nil, errors.Join(err, out.Close())
	}
	out.Size += int64(len(out.Head))
	return out, nil
}

// ReadAt implements io.ReaderAt.
func (j *Joined) ReadAt(b []byte, at int64) (n int, err error) {
	if at < int64(len(j.Head)) {
		n = copy(b, j.Head[at:])
		if n == len(b) {
			return n, nil
		}
	}
	more, err := j.body.ReadAt(b[n:], at+int64(n)-int64(len(j.Head)))
	return n + more, err
}

// Close deletes the file.
func (j *Joined) Close() error { return errors.Join(j.body.Close(), os.Remove(j.body.Name())) }
