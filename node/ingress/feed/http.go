package feed

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/hls"
	"maille/node/limits/destination"
	"maille/node/util/httpclient"
	"maille/relay/fault"
)

const (
	// responseTimeout limits the wait for the headers of a response.
	responseTimeout = 10 * time.Second
	// maxIdleConnections covers the hosts of a playlist, its keys and its segments.
	maxIdleConnections = 8
	// resumeTimeout is how long the server of an interrupted file may be unavailable. It is below fileStallTimeout.
	resumeTimeout = 25 * time.Second
	// maxStoredSkew is how far the video of a file may be stored behind its audio, as it is if the encoder has held slides back.
	// ffmpeg buffers that much to restore the order.
	maxStoredSkew = 30 * time.Second
	// sniffSize is enough bytes to recognise a playlist or an MP4 file.
	sniffSize = 12
)

// puller plays one HTTP URL.
type puller struct {
	demuxer
	client *downloader
	url    *url.URL
}

func pullHTTP(ctx context.Context, env Env, unit *fault.Unit, u *url.URL, emit func(av.Frame) error) error {
	client := httpclient.New(httpclient.Options{
		Dial: destination.InUnit(unit, env.Destinations.Dialer(env.Net)), Redirects: httpclient.AnyOrigin,
		ResponseTimeout: responseTimeout, IdleLimit: maxIdleConnections,
	})
	defer client.CloseIdleConnections()
	p := &puller{demuxer{unit: unit, log: env.Log, emit: emit}, newDownloader(*client), u}
	return p.tryAudioModes(func() error { return p.play(ctx) })
}

// abortableBody can be closed while it is being read.
type abortableBody struct {
	*bufio.Reader
	abort func()
}

func (b abortableBody) Close() error {
	b.abort()
	return nil
}

// copyFrom returns a feeder that copies r, and closes c to interrupt it.
func copyFrom(r io.Reader, c io.Closer) feeder {
	return func(ctx context.Context, w io.Writer) error {
		defer context.AfterFunc(ctx, func() { _ = c.Close() })()
		_, err := io.Copy(w, r)
		return err
	}
}

func (p *puller) play(ctx context.Context) error {
	firstCtx, abortFirst := context.WithCancel(ctx)
	defer abortFirst()
	response, err := p.client.Get(firstCtx, p.url, "", resumeTimeout)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := abortableBody{bufio.NewReader(response.Body), abortFirst}
	var filter frameFilter
	args := pipeInput(0, fileFormats)
	switch start, err := body.Peek(sniffSize); {
	case errors.Is(err, io.EOF):
		return errNoMedia
	case err != nil:
		return err
	case hls.IsPlaylist(start):
		renditions, err := hls.Open(ctx, p.client.Get, p.log, response.Request.URL, body)
		if err != nil {
			return err
		}
		return p.playHLS(ctx, renditions)
	case slices.Contains([]string{"ftyp", "moov", "mdat", "free", "wide"}, string(start[4:8])):
		if response.ContentLength > 0 {
			return p.playMP4(ctx, body)
		}
		return p.playStreamedMP4(ctx, body)
	case slices.Contains([]string{"\x1a\x45\xdf\xa3", "RIFF"}, string(start[:4])): // Matroska, AVI
		filter = continuous(av.Orientation{})
		if skew := fmt.Sprint(maxStoredSkew.Microseconds()); response.ContentLength > 0 {
			args = append(pipeInput(0, fileFormats, "-analyzeduration", skew), "-max_interleave_delta", skew)
		}
	}
	return p.demux(ctx, args, 0, []feeder{copyFrom(body, body)}, filter)
}

// playHLS runs one ffmpeg for each period between discontinuities.
func (p *puller) playHLS(ctx context.Context, renditions []*hls.Rendition) error {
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
	for {
		err := p.demux(ctx, args, len(renditions)-1, feeders, nil)
		if errors.Is(err, hls.ErrEmpty) {
			return nil
		}
		if err != nil || continuing.Swap(0) < int64(len(renditions)) {
			return err
		}
	}
}
