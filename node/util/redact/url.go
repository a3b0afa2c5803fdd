// Package redact removes secrets from URLs and errors before they reach an API response, a webhook or a log. It shows
// only what it recognizes as harmless, so that malformed input is hidden too.
package redact

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"maille/node/util/rtmpurl"
)

const (
	// hidden replaces a part of a URL that may be secret.
	hidden = "{...}"
	// keyEndSize is how many characters stay visible at each end of a stream key, as in LiveKit's server.
	keyEndSize = 3
)

var (
	schemePattern = regexp.MustCompile(`^[a-z][a-z0-9+.-]{0,15}$`)
	// wordPattern matches path segments such as "listen", "webhooks-livekit" and "v1.0", but not generated tokens.
	wordPattern = regexp.MustCompile(`^([a-z]{1,12}([-_.][a-z]{1,12})?|v[0-9]{1,2}(\.[0-9])?)?$`)
	// namePattern matches the names of query parameters and of RTMP applications.
	namePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]{0,31}$`)
)

// URL returns raw without its userinfo, and with "{...}" in place of query values, the fragment, and path segments that
// may be tokens. An RTMP stream key becomes "{abc...xyz}". Of a malformed URL or an unknown scheme, at most the scheme
// remains. Redacting the result again does not change it.
func URL(raw string) string {
	if raw == "" {
		return ""
	}
	scheme, rest, _ := strings.Cut(raw, ":")
	scheme = strings.ToLower(scheme)
	if scheme == "sip" || scheme == "sips" {
		return scheme + ":" + sipHost(rest)
	}
	rest, ok := strings.CutPrefix(rest, "//")
	if !ok || !schemePattern.MatchString(scheme) {
		return hidden
	}
	rest, hasFragment := strings.TrimSuffix(rest, " live=1"), false
	if address, _, _ := strings.Cut(rest, "?"); scheme != "srt" || strings.Contains(address, "#") { // an SRT stream ID can contain "#"
		rest, _, hasFragment = strings.Cut(rest, "#")
	}
	var app string // of RTMP, if it has a query
	if scheme == "rtmp" || scheme == "rtmps" {
		app, rest = cutQueryApp(rest)
	}
	rest, rawQuery, _ := strings.Cut(rest, "?")
	segments := strings.Split(rest, "/")
	switch scheme {
	case "mux", "twitch": // LiveKit's shorthands, in which the stream key takes the place of the host
		segments = []string{streamKey(rest)}
	case "rtmp", "rtmps":
		segments[0], ok = host(segments[0])
		if rtmpPath(segments[1:]); app != "" {
			segments = slices.Insert(segments, 1, app)
		}
	case "http", "https":
		segments[0], ok = host(segments[0])
		keepWords(segments[1:], len(segments))
	case "ws", "wss", "srt", "socks5", "socks5h":
		segments[0], ok = host(segments[0])
		keepWords(segments[1:], 1) // these clients cannot set headers, so the path often authenticates
	default:
		ok = false
	}
	if !ok {
		return scheme + "://" + hidden
	}
	out := scheme + "://" + strings.Join(segments, "/")
	if rawQuery != "" {
		out += "?" + query(rawQuery)
	}
	if hasFragment {
		out += "#" + hidden
	}
	return out
}

// Matches reports whether given refers to the URL raw, either verbatim or in redacted form. It also accepts forms that
// hide less, such as those of LiveKit's server.
func Matches(raw, given string) bool {
	want := URL(raw)
	return given == raw || given == want || strings.Contains(given, "{") && strings.Contains(given, "...") && URL(given) == want
}

// host returns the host and port of a URL's authority.
func host(authority string) (_ string, ok bool) {
	hostPort := authority[strings.LastIndex(authority, "@")+1:]
	u, err := url.Parse("//" + hostPort)
	return hostPort, err == nil && u.Path == "" && u.RawQuery == "" && u.Fragment == ""
}

// sipHost returns the host and port of a SIP URI without its scheme (RFC 3261 section 19.1.1).
func sipHost(rest string) string {
	rest, _, _ = strings.Cut(rest, "?")
	rest, _, _ = strings.Cut(rest[strings.LastIndex(rest, "@")+1:], ";")
	if h, ok := host(rest); ok {
		return h
	}
	return hidden
}

// keepWords hides all path segments except plain words among the first limit.
func keepWords(segments []string, limit int) {
	for i, s := range segments {
		if s != "" && (i >= limit || !wordPattern.MatchString(s)) {
			segments[i] = hidden
		}
	}
}

// cutQueryApp takes the application out of HOST/APP?QUERY/KEY and redacts it. It returns any other form unchanged. The
// name is shown only if it is a word such as "live2", because it is the key if the user has left out the application.
func cutQueryApp(address string) (app, rest string) {
	i := strings.IndexAny(address, "/?")
	if i < 0 {
		return "", address
	}
	app, key := rtmpurl.Split(address[i:])
	name, rawQuery, ok := strings.Cut(app, "?")
	if !ok || key == "" {
		return "", address
	}
	if !wordPattern.MatchString(strings.TrimSuffix(name, "2")) {
		name = hidden
	}
	return name + "?" + query(rawQuery), address[:i] + "/" + key
}

// rtmpPath redacts the segments of APP/KEY. Segments in between may be part of a key that contains a slash.
func rtmpPath(segments []string) {
	last := len(segments) - 1
	for last >= 0 && segments[last] == "" {
		last--
	}
	if last < 0 {
		return
	}
	segments[last] = streamKey(segments[last])
	if last > 0 && namePattern.MatchString(segments[0]) {
		keepWords(segments[1:last], last)
	} else {
		keepWords(segments[:last], last)
	}
}

// streamKey keeps the ends of a key, by which applications tell streams apart. Of a short key it keeps less.
func streamKey(key string) string {
	if key == hidden || len(key) < 3 {
		return hidden
	}
	if inner, ok := strings.CutPrefix(key, "{"); ok && strings.HasSuffix(inner, "}") && strings.Contains(inner, "...") {
		key = strings.TrimSuffix(inner, "}") // already redacted
	}
	size := keyEndSize
	if len(key) < 3*keyEndSize {
		size = 1
	}
	first, last := key[:size], key[len(key)-size:]
	if strings.ContainsFunc(first+last, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return hidden
	}
	return "{" + first + "..." + last + "}"
}

// query keeps only the names of parameters. A bare token is hidden, even if base64 padding makes it look like a name.
func query(raw string) string {
	parts := strings.Split(raw, "&")
	for i, p := range parts {
		name, value, ok := strings.Cut(p, "=")
		if parts[i] = hidden; ok && namePattern.MatchString(name) && (strings.Trim(value, "=") != "" || wordPattern.MatchString(name)) {
			parts[i] = name + "=" + hidden
		}
	}
	return strings.Join(parts, "&")
}
