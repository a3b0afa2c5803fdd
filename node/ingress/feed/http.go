package feed

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"maille/node/destination"
	"maille/node/ingress/av"
	"maille/node/ingress/hls"
	"maille/node/redact"
	"maille/relay/fault"
)

const (
	// maxHeaderSize limits the headers of a response, in bytes. Proxies allow less.
	maxHeaderSize = 64 << 10
	// responseTimeout limits the wait for the headers of a response.
	responseTimeout = 10 * time.Second
	// maxIdleConnections covers the hosts of a playlist, its keys and its segments.
	maxIdleConnections = 8
	// sniffSize is enough bytes to recognise a playlist or an MP4 file.
	sniffSize = 12
)

// downloader makes all HTTP requests of a source. Every connection, also after a redirect, is checked by the policy.
type downloader struct{ client http.Client }

func newDownloader(env Env, unit *fault.Unit) *downloader {
	return &downloader{http.Client{Transport: &http.Transport{
		DialContext:            destination.InUnit(unit, env.Destinations.Dialer(env.Net)),
		MaxResponseHeaderBytes: maxHeaderSize, MaxIdleConns: maxIdleConnections,
		TLSHandshakeTimeout: responseTimeout, ResponseHeaderTimeout: responseTimeout,
	}}}
}

// get implements hls.Get. Its errors, and those of the body, quote neither the URL nor the server.
func (d *downloader) get(ctx context.Context, u *url.URL, byteRange string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, redact.ConnectionError(err)
	}
	request.Header.Set("User-Agent", "maille")
	if byteRange != "" {
		request.Header.Set("Range", byteRange)
	}
	response, err := d.client.Do(request)
	if err != nil {
		return nil, redact.ConnectionError(err)
	}
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusPartialContent {
		_ = response.Body.Close()
		return nil, statusError(response.StatusCode)
	}
	response.Body = redactedBody{response.Body}
	return response, nil
}

type statusError int

func (e statusError) Error() string { return fmt.Sprintf("the server answered with status %d", int(e)) }

type redactedBody struct{ io.ReadCloser }

func (b redactedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != io.EOF {
		err = redact.ConnectionError(err)
	}
	return n, err
}

func pullHTTP(ctx context.Context, env Env, unit *fault.Unit, u *url.URL, emit func(av.Frame) error) error {
	d := newDownloader(env, unit)
	defer d.client.CloseIdleConnections()
	firstCtx, abortFirst := context.WithCancel(ctx)
	defer abortFirst()
	response, err := d.get(firstCtx, u, "")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := bufio.NewReader(response.Body)
	start, err := body.Peek(sniffSize)
	switch {
	case errors.Is(err, io.EOF):
		return errNoMedia
	case err != nil:
		return err
	case hls.IsPlaylist(start):
		renditions, err := hls.Open(ctx, d.get, response.Request.URL, body)
		if err != nil {
			return err
		}
		return playHLS(ctx, unit, renditions, emit)
	case slices.Contains([]string{"ftyp", "moov", "mdat", "free", "wide"}, string(start[4:8])) && response.ContentLength > 0:
		abortFirst()
		return playMP4(ctx, unit, d, u, emit)
	}
	feed := func(ctx context.Context, w io.Writer) error {
		defer context.AfterFunc(ctx, abortFirst)()
		_, err := body.WriteTo(w)
		return err
	}
	return demux(ctx, unit, slices.Concat(pipeInput(0, fileFormats), copyArgs(0)), []feeder{feed}, emit)
}

// playHLS runs one ffmpeg for each period between discontinuities.
func playHLS(ctx context.Context, unit *fault.Unit, renditions []*hls.Rendition, emit func(av.Frame) error) error {
	var args []string
	var feeders []feeder
	var continuing atomic.Int64 // renditions that have another period
	for i, r := range renditions {
		args = append(args, pipeInput(i, segmentFormats)...)
		feeders = append(feeders, func(ctx context.Context, w io.Writer) error {
			err := r.CopyPeriod(ctx, w)
			if err == nil {
				continuing.Add(1)
			}
			if err == io.EOF { // not a closed connection, which wraps it
				return nil
			}
			return err
		})
	}
	if len(renditions) > 1 && renditions[1].HasTimestamps() {
		args = append(args, "-copyts") // otherwise each input starts at 0
	}
	args = append(args, copyArgs(len(renditions)-1)...)
	for {
		if err := demux(ctx, unit, args, feeders, emit); err != nil || continuing.Swap(0) < int64(len(renditions)) {
			return err
		}
	}
}
