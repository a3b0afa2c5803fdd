package cast

import (
	"fmt"
	"net/url"
	"path"
	"strings"
)

// services are the servers behind the short URLs that LiveKit knows, whose host is the key of the stream.
var services = map[string]string{"mux": "rtmps://global-live.mux.com:443/app/", "twitch": "rtmps://live.twitch.tv/app/"}

// Check returns an error for a URL that no program can go to.
func Check(raw string) error {
	u, err := parse(raw)
	if err == nil && socketScheme(u) {
		return fmt.Errorf("only the sound of a single track goes to a WebSocket: ask for it with StartTrackEgress, not %s", Shown(raw))
	}
	return err
}

// CheckSocket returns an error for a URL that the sound of a track cannot go to.
func CheckSocket(raw string) error {
	u, err := parse(raw)
	if err == nil && !socketScheme(u) {
		return fmt.Errorf("websocket_url begins with ws:// or wss://, not %s", Shown(raw))
	}
	return err
}

func socketScheme(u *url.URL) bool { return u.Scheme == "ws" || u.Scheme == "wss" }

func parse(raw string) (*url.URL, error) {
	scheme, rest, _ := strings.Cut(raw, "://")
	if service := services[scheme]; service != "" {
		raw = service + rest
	}
	u, err := url.Parse(strings.TrimSuffix(raw, " live=1")) // what some servers once wanted
	if err != nil {
		return nil, fmt.Errorf("%q is not a URL", Shown(raw))
	}
	switch u.Scheme {
	case "rtmp", "rtmps":
		if dir, key := path.Split(u.Path); u.Host == "" || strings.Trim(dir, "/") == "" || key == "" {
			return nil, fmt.Errorf("%s lacks a part: it has to be rtmp://HOST/APP/KEY", Shown(raw))
		}
		if u.User != nil {
			return nil, fmt.Errorf("RTMP with a user and a password is not supported: ask the platform of %s for a URL with a key", Shown(raw))
		}
	case "srt":
		if u.Port() == "" {
			return nil, fmt.Errorf("%s lacks the port: it has to be srt://HOST:PORT?streamid=ID", Shown(raw))
		}
	case "ws", "wss":
		if u.Host == "" {
			return nil, fmt.Errorf("%s lacks the host", Shown(raw))
		}
	default:
		return nil, fmt.Errorf("streams go to rtmp://, rtmps:// and srt://, not to %s", Shown(raw))
	}
	return u, nil
}

// shownEnds is how much of a key is shown at each end, in characters.
const shownEnds = 3

// Shown returns a URL as others may see it: of the key only its ends, as LiveKit's server does, and of the query
// only the names.
func Shown(raw string) string {
	base, query, _ := strings.Cut(raw, "?")
	scheme, _, _ := strings.Cut(base, ":")
	if at := strings.LastIndex(base, "/"); strings.HasPrefix(scheme, "rtmp") || services[scheme] != "" {
		key := base[at+1:]
		ends := min(len(key)/3, shownEnds)
		base = base[:at+1] + "{" + key[:ends] + "..." + key[len(key)-ends:] + "}"
	}
	if scheme, rest, ok := strings.Cut(base, "://"); ok {
		if _, host, ok := strings.Cut(rest, "@"); ok { // a password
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
