package cast

import (
	"fmt"
	"net/url"
	"path"
	"strings"
)

// services maps LiveKit's shorthand URL schemes to their servers. In a shorthand URL, the host is the stream key.
var services = map[string]string{"mux": "rtmps://global-live.mux.com:443/app/", "twitch": "rtmps://live.twitch.tv/app/"}

// Check returns an error if a URL is not a valid stream destination.
func Check(raw string) error {
	u, err := parse(raw)
	if err == nil && socketScheme(u) {
		return fmt.Errorf("cannot stream to %s: a WebSocket can only receive the audio of a single track; use StartTrackEgress", Redact(raw))
	}
	return err
}

// CheckSocket returns an error if a URL is not a valid WebSocket destination for a track's audio.
func CheckSocket(raw string) error {
	u, err := parse(raw)
	if err == nil && !socketScheme(u) {
		return fmt.Errorf("websocket_url must start with ws:// or wss://, got %s", Redact(raw))
	}
	return err
}

func socketScheme(u *url.URL) bool { return u.Scheme == "ws" || u.Scheme == "wss" }

func parse(raw string) (*url.URL, error) {
	scheme, rest, _ := strings.Cut(raw, "://")
	if service := services[scheme]; service != "" {
		raw = service + rest
	}
	u, err := url.Parse(strings.TrimSuffix(raw, " live=1")) // legacy suffix that some servers required
	if err != nil {
		return nil, fmt.Errorf("%q is not a URL", Redact(raw))
	}
	switch u.Scheme {
	case "rtmp", "rtmps":
		if dir, key := path.Split(u.Path); u.Host == "" || strings.Trim(dir, "/") == "" || key == "" {
			return nil, fmt.Errorf("%s is incomplete: the format is rtmp://HOST/APP/KEY", Redact(raw))
		}
		if u.User != nil {
			return nil, fmt.Errorf("RTMP with a username and password is not supported: replace %s with a URL that uses a stream key", Redact(raw))
		}
	case "srt":
		if u.Port() == "" {
			return nil, fmt.Errorf("%s has no port: the format is srt://HOST:PORT?streamid=ID", Redact(raw))
		}
	case "ws", "wss":
		if u.Host == "" {
			return nil, fmt.Errorf("%s has no host", Redact(raw))
		}
	default:
		return nil, fmt.Errorf("stream URLs must start with rtmp://, rtmps:// or srt://, got %s", Redact(raw))
	}
	return u, nil
}

// visibleKeyChars is how many characters at each end of a stream key stay visible.
const visibleKeyChars = 3

// Redact returns a redacted URL. It keeps only the ends of the stream key, as LiveKit's server does, and only the names
// of query parameters.
func Redact(raw string) string {
	base, query, _ := strings.Cut(raw, "?")
	scheme, _, _ := strings.Cut(base, ":")
	if at := strings.LastIndex(base, "/"); strings.HasPrefix(scheme, "rtmp") || services[scheme] != "" {
		key := base[at+1:]
		ends := min(len(key)/3, visibleKeyChars)
		base = base[:at+1] + "{" + key[:ends] + "..." + key[len(key)-ends:] + "}"
	}
	if scheme, rest, ok := strings.Cut(base, "://"); ok {
		if _, host, ok := strings.Cut(rest, "@"); ok { // strip credentials
			base = scheme + "://" + host
		}
	}
	if query == "" {
		return base
	}
	parts := strings.Split(query, "&")
	for i, p := range parts {
		if name, _, ok := strings.Cut(p, "="); ok {
			parts[i] = name + "={...}"
		}
	}
	return base + "?" + strings.Join(parts, "&")
}
