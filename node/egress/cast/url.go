package cast

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"maille/node/limits/destination"
	"maille/node/util/redact"
	"maille/node/util/rtmpurl"
)

// services maps LiveKit's shorthand URL schemes to their servers. In a shorthand URL, the host is the stream key.
var services = map[string]string{"mux": "rtmps://global-live.mux.com:443/app/", "twitch": "rtmps://live.twitch.tv/app/"}

// Check returns an error if a URL is not a valid stream destination.
func Check(raw string) error {
	u, err := parse(raw)
	if err == nil && socketScheme(u) {
		return fmt.Errorf("cannot stream to %s: a WebSocket can only receive the audio of a single track; use StartTrackEgress", redact.URL(raw))
	}
	return err
}

// CheckSocket returns an error if a URL is not a valid WebSocket destination for a track's audio.
func CheckSocket(raw string) error {
	u, err := parse(raw)
	if err == nil && !socketScheme(u) {
		return fmt.Errorf("websocket_url must start with ws:// or wss://, got %s", redact.URL(raw))
	}
	return err
}

func socketScheme(u address) bool { return u.Scheme == "ws" || u.Scheme == "wss" }

// maxURLSize leaves room for a token, and keeps a stream key well below the 65,535 bytes that the length field of an
// RTMP string can express.
const maxURLSize = 16 << 10

// address is a parsed stream URL.
type address struct {
	*url.URL            // for RTMP and SRT, only the scheme and the authority
	app, key string     // RTMP
	options  url.Values // SRT
}

// parse accepts URLs as platforms issue them. Only those of WebSockets have to follow RFC 3986.
func parse(raw string) (address, error) {
	if len(raw) > maxURLSize {
		return address{}, fmt.Errorf("a stream URL can have at most %d bytes, got %d", maxURLSize, len(raw))
	}
	full := strings.TrimSuffix(raw, " live=1") // legacy suffix that some servers required
	if scheme, key, _ := strings.Cut(full, "://"); services[scheme] != "" {
		full = services[scheme] + key
	}
	origin, rest := cutOrigin(full)
	u, err := url.Parse(origin)
	a := address{URL: u}
	if err == nil && socketScheme(a) {
		a.URL, err = url.Parse(full)
	}
	if err != nil || strings.ContainsFunc(rest, unicode.IsControl) {
		return address{}, fmt.Errorf("%q is not a URL", redact.URL(raw))
	}
	switch u.Scheme {
	case "rtmp", "rtmps":
		if a.app, a.key = rtmpurl.Split(rest); u.Host == "" || a.app == "" || a.key == "" {
			return address{}, fmt.Errorf("%s is incomplete: the format is rtmp://HOST/APP/KEY", redact.URL(raw))
		}
		if u.User != nil {
			return address{}, fmt.Errorf("RTMP with a username and password is not supported: replace %s with a URL that uses a stream key", redact.URL(raw))
		}
	case "srt":
		if u.Port() == "" {
			return address{}, fmt.Errorf("%s has no port: the format is srt://HOST:PORT?streamid=ID", redact.URL(raw))
		}
		_, query, _ := strings.Cut(rest, "?")
		a.options = srtOptions(query)
	case "ws", "wss":
		if u.Host == "" {
			return address{}, fmt.Errorf("%s has no host", redact.URL(raw))
		}
	default:
		return address{}, fmt.Errorf("stream URLs must start with rtmp://, rtmps:// or srt://, got %s", redact.URL(raw))
	}
	return a, nil
}

// cutOrigin splits a URL after its authority.
func cutOrigin(raw string) (origin, rest string) {
	_, rest, _ = strings.Cut(raw, "://")
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		return strings.TrimSuffix(raw, rest[i:]), rest[i:]
	}
	return raw, ""
}

// srtOptions parses the query of an SRT URL as ffmpeg does. The URL has no fragment, because a stream ID in the standard
// form starts with "#!::". A value that is not valid percent-encoding is taken literally.
func srtOptions(query string) url.Values {
	options := make(url.Values)
	for option := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(option, "=")
		if decoded, err := url.QueryUnescape(value); err == nil {
			value = decoded
		}
		options.Add(name, value)
	}
	return options
}

// CheckDestination returns a *destination.DeniedError if a valid URL is known to lead to a forbidden address.
func CheckDestination(ctx context.Context, raw string, policy destination.Policy, resolve destination.Resolver) error {
	u, err := parse(raw)
	if err != nil {
		return err
	}
	if err := policy.CheckHost(ctx, resolve, u.Hostname()); err != nil {
		return fmt.Errorf("cannot stream to %s: %w", redact.URL(raw), err)
	}
	return nil
}

// The errors of Remove.
var (
	ErrNoStream  = errors.New("no stream")
	ErrAmbiguous = errors.New("several streams")
)

// Remove returns urls without those in removed, where each may be given in full or in redacted form.
func Remove(urls, removed []string) ([]string, error) {
	left := slices.Clone(urls)
	for _, given := range removed {
		i := slices.IndexFunc(left, func(u string) bool { return redact.Matches(u, given) })
		if i < 0 {
			return nil, fmt.Errorf("%w to %s", ErrNoStream, redact.URL(given))
		}
		left = slices.Delete(left, i, i+1)
	}
	for _, given := range removed {
		if !slices.Contains(urls, given) && slices.ContainsFunc(left, func(u string) bool { return redact.Matches(u, given) }) {
			return nil, fmt.Errorf("%w to %s; give the full URL of the one to remove", ErrAmbiguous, redact.URL(given))
		}
	}
	return left, nil
}
