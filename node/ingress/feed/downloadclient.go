package feed

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"maille/node/util/redact"
)

// This file makes the HTTP requests of a URL input as a player would: it keeps cookies, and resumes an interrupted
// download. Its errors quote neither the URL nor the server.

// downloader makes the requests of one input. It is safe for concurrent use.
type downloader struct{ http http.Client }

// newDownloader adds a cookie jar to an HTTP client.
func newDownloader(c http.Client) *downloader {
	c.Jar = newCookieJar()
	return &downloader{c}
}

// statusError is an HTTP status other than 200 and 206.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("the server answered with status %d", int(e)) }

// Get requests a URL, or the part of it that a Range header names. If the body is interrupted, reading it tries to resume the
// download for up to resumeTimeout, which can be 0.
func (c *downloader) Get(
	ctx context.Context, u *url.URL, byteRange string, resumeTimeout time.Duration,
) (*http.Response, error) {
	response, err := c.request(ctx, u, byteRange)
	if err == nil && resumeTimeout > 0 {
		response.Body = &resumingBody{
			ctx: ctx, client: c, url: u, timeout: resumeTimeout, header: response.Header, rest: extentOf(response), body: response.Body,
		}
	}
	return response, err
}

func (c *downloader) request(ctx context.Context, u *url.URL, byteRange string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, redact.ConnectionError(err)
	}
	request.Header.Set("User-Agent", "maille")
	if byteRange != "" {
		request.Header.Set("Range", byteRange)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	response, err := c.http.Do(request.WithContext(ctx))
	if err != nil {
		cancel(nil)
		return nil, redact.ConnectionError(err)
	}
	response.Body = &timedBody{response.Body, cancel, response.ContentLength >= 0}
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusPartialContent {
		_ = response.Body.Close()
		return nil, statusError(response.StatusCode)
	}
	return response, nil
}

// readTimeout is how long the download of a file may hang, as it does when a NAT has dropped the idle connection.
const readTimeout = 10 * time.Second

// timedBody is the body of one response.
type timedBody struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
	isFile bool // a live stream has no length, and may pause
}

func (b *timedBody) Read(p []byte) (int, error) {
	if b.isFile {
		deadline, release := context.WithTimeout(context.Background(), readTimeout)
		defer release()
		defer context.AfterFunc(deadline, func() { b.cancel(context.DeadlineExceeded) })()
	}
	n, err := b.ReadCloser.Read(p)
	if err != io.EOF {
		err = redact.ConnectionError(err)
	}
	return n, err
}

func (b *timedBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
