// Package rtmpurl finds the application and the stream key in an RTMP URL, both for connecting and for redaction.
//
// Platforms issue a server URL and a stream key, which users join with a slash. Either can have a query, so the result
// does not follow RFC 3986, and package net/url divides it in the wrong places.
package rtmpurl

import "strings"

// Split divides what follows the host and port of a URL. The key is the last path segment and everything after it:
//
//	/live/KEY?token=a/b    application "live", key "KEY?token=a/b"
//	/live2?backup=1/KEY    application "live2?backup=1", key "KEY"
//
// Nothing is percent-decoded, as in OBS, ffmpeg and GStreamer. A part that is missing is returned as "".
func Split(path string) (app, key string) {
	path, ok := strings.CutPrefix(path, "/")
	if !ok {
		return "", ""
	}
	path = strings.TrimLeft(path, "/")
	end := queryStart(path, 0)
	if end > 0 && end < len(path) && !strings.Contains(path[:end], "/") { // this query is the application's
		end = queryStart(path, end+1)
	}
	slash := strings.LastIndex(path[:end], "/")
	if slash < 0 {
		return path, ""
	}
	if app = strings.TrimRight(path[:slash], "/"); slash+1 == end {
		return app, ""
	}
	return app, path[slash+1:]
}

// queryStart returns the index of the first question mark at or after from, or the length of s if there is none.
func queryStart(s string, from int) int {
	if i := strings.Index(s[from:], "?"); i >= 0 {
		return from + i
	}
	return len(s)
}
