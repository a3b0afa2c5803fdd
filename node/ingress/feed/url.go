package feed

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"maille/node/ingress/av"
	"maille/node/util/ffmpeg"
	"maille/relay/fault"
)

// maxURLSize limits the URL of an input, in bytes. It is the same as for the streams of a recording.
const maxURLSize = 2048

// pullers holds the function that reads a URL, by scheme.
var pullers = map[string]func(context.Context, Env, *fault.Unit, *url.URL, func(av.Frame) error) error{
	"http": pullHTTP, "https": pullHTTP, "rtmp": pullRTMP, "rtmps": pullRTMP, "srt": pullSRT,
}

func parseURL(raw string) (*url.URL, error) {
	if len(raw) > maxURLSize {
		return nil, fmt.Errorf("the URL is longer than %d bytes", maxURLSize)
	}
	u, err := url.Parse(strings.TrimSpace(raw))
	if err != nil || pullers[u.Scheme] == nil || u.Hostname() == "" {
		return nil, errors.New("the URL must start with http://, https://, rtmp://, rtmps:// or srt://, followed by a host")
	}
	if u.Scheme == "srt" {
		_, err = srtConfigOf(u)
	}
	return u, err
}

// CheckURL returns an error if this node cannot pull from a URL, without connecting to it. The error is a
// *destination.DeniedError, wraps ffmpeg.ErrMissing, or says what is wrong with the URL.
func CheckURL(ctx context.Context, env Env, raw string) error {
	u, err := parseURL(raw)
	if err != nil {
		return err
	}
	if err := env.Destinations.CheckHost(ctx, env.resolver(), u.Hostname()); err != nil {
		return err
	}
	_, err = ffmpeg.Find()
	return err
}

// URL returns a source that pulls from a URL when it is run.
func URL(raw string) Source {
	u, err := parseURL(raw)
	return urlSource{u, err}
}

type urlSource struct {
	url *url.URL
	err error
}

func (s urlSource) live() bool { return s.err == nil && !strings.HasPrefix(s.url.Scheme, "http") }

func (s urlSource) read(ctx context.Context, env Env, unit *fault.Unit, emit func(av.Frame) error) error {
	if s.err != nil {
		return s.err
	}
	if err := pullers[s.url.Scheme](ctx, env, unit, s.url, emit); err != nil {
		return fmt.Errorf("cannot play the URL: %w", err)
	}
	return nil
}
