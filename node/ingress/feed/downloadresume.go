package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// resumeInterval is the pause before each attempt to resume.
const resumeInterval = 500 * time.Millisecond

var (
	errChanged      = errors.New("the download was interrupted, and the file has changed since")
	errNotResumable = errors.New("the download was interrupted, and the server does not support range requests")
)

// extent is the part of a file from start up to end. end and the file's size are -1 if they are unknown.
type extent struct{ start, end, size int64 }

func extentOf(r *http.Response) extent {
	if r.StatusCode != http.StatusPartialContent {
		return extent{0, r.ContentLength, r.ContentLength}
	}
	e := extent{0, -1, -1}
	if n, _ := fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/%d", &e.start, &e.end, &e.size); n >= 2 {
		e.end++
	}
	return e
}

// resumingBody continues a download on another connection. A file is read in real time, which is so slow that web servers
// close the connection as idle.
type resumingBody struct {
	ctx     context.Context
	client  *downloader
	url     *url.URL // before redirects, whose targets can expire
	timeout time.Duration
	header  http.Header // of the first response
	rest    extent      // what has not been read yet
	body    io.ReadCloser
}

func (b *resumingBody) Close() error { return b.body.Close() }

func (b *resumingBody) Read(p []byte) (int, error) {
	n, err := b.readBody(p)
	for deadline := time.Now().Add(b.timeout); err != nil && !isFinal(err) && time.Now().Before(deadline); {
		select {
		case <-b.ctx.Done():
			return 0, b.ctx.Err()
		case <-time.After(resumeInterval):
		}
		if err = b.resume(); err == nil {
			n, err = b.readBody(p)
		}
	}
	return n, err
}

func isFinal(err error) bool {
	if status, ok := errors.AsType[statusError](err); ok {
		return status < http.StatusInternalServerError && status != http.StatusTooManyRequests && status != http.StatusRequestTimeout
	}
	return err == io.EOF || err == errChanged || err == errNotResumable // a closed connection wraps io.EOF
}

// readBody returns either data or an error.
func (b *resumingBody) readBody(p []byte) (int, error) {
	if b.rest.end >= 0 {
		if b.rest.start >= b.rest.end {
			return 0, io.EOF
		}
		p = p[:min(int64(len(p)), b.rest.end-b.rest.start)]
	}
	n, err := b.body.Read(p)
	b.rest.start += int64(n)
	switch {
	case n > 0:
		return n, nil
	case err == io.EOF && b.rest.end >= 0:
		return 0, io.ErrUnexpectedEOF
	}
	return 0, err
}

func (b *resumingBody) resume() error {
	_ = b.body.Close()
	byteRange := fmt.Sprintf("bytes=%d-", b.rest.start)
	if b.rest.end >= 0 {
		byteRange += fmt.Sprint(b.rest.end - 1)
	}
	response, err := b.client.request(b.ctx, b.url, byteRange)
	if err != nil {
		return err
	}
	got := extentOf(response)
	switch {
	case got.start > b.rest.start || got.end < 0:
		err = errNotResumable
	case min(got.size, b.rest.size) >= 0 && got.size != b.rest.size || !sameVersion(b.header, response.Header):
		err = errChanged
	default: // a server that ignores the range starts at 0
		if _, err = io.CopyN(io.Discard, response.Body, b.rest.start-got.start); err == io.EOF {
			err = errNotResumable
		}
	}
	if err != nil {
		_ = response.Body.Close()
		return err
	}
	b.body = response.Body
	return nil
}

// sameVersion needs only one validator to match, because the mirrors of a file often differ in the other.
func sameVersion(a, b http.Header) bool {
	differs := false
	for _, name := range []string{"ETag", "Last-Modified"} {
		if a.Get(name) != "" && b.Get(name) != "" {
			if differs = a.Get(name) != b.Get(name); !differs {
				break
			}
		}
	}
	return !differs
}
