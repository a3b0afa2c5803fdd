package pageserver

import (
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// A browser must never run a node's response on this origin: not as a script, a worker, a style sheet or a document.

// keptHeaders leave out all that changes how a browser treats the origin, such as Refresh, Link, Alt-Svc and
// Service-Worker-Allowed.
var keptHeaders = []string{
	"Accept-Ranges", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Length", "Content-Range",
	"Etag", "Last-Modified", "Retry-After", "Set-Cookie", "Vary",
	"Access-Control-Allow-Origin", "Connection", "Upgrade", "Sec-Websocket-Accept", "Sec-Websocket-Extensions",
}

// keptTypes are the content types of the service's data. Any other becomes application/octet-stream.
var keptTypes = []string{
	"application/json", "application/vnd.oasis.opendocument.text", "audio/mp4", "audio/ogg", "video/mp4", "video/webm",
	"image/jpeg", "image/png", "image/svg+xml", "image/webp", "text/calendar", "text/csv", "text/plain", "text/vtt",
}

// sandbox gives a response that is opened as a document, such as an SVG logo, no scripts and an origin of its own.
const sandbox = "default-src 'none'; img-src data:; style-src 'unsafe-inline'; sandbox allow-downloads"

// disarm replaces the headers of a node's response, or refuses it.
func disarm(response *http.Response, providers []*url.URL) error {
	received, header := response.Header, make(http.Header)
	for _, name := range keptHeaders {
		if values := received[name]; values != nil {
			header[name] = values
		}
	}
	if target := received.Get("Location"); target != "" {
		if err := checkRedirect(response.Request, target, providers); err != nil {
			return err
		}
		header.Set("Location", target)
	}
	if response.Request.URL.Path == signOutPath && response.StatusCode < http.StatusMultipleChoices {
		if err := checkSignOut(response, providers); err != nil {
			return err
		}
		header.Del("Content-Length")
		header.Del("Content-Encoding")
	}
	header.Set("Content-Type", dataType(received.Get("Content-Type")))
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Content-Security-Policy", sandbox)
	header.Set("Referrer-Policy", "no-referrer")
	response.Header, response.Trailer = header, nil
	return nil
}

func dataType(contentType string) string {
	switch name, _, _ := mime.ParseMediaType(contentType); {
	case !slices.Contains(keptTypes, name):
		return "application/octet-stream"
	case strings.HasPrefix(name, "text/"):
		return name + "; charset=utf-8"
	default:
		return name
	}
}

// finalOnly drops informational responses, whose headers httputil.ReverseProxy forwards without ModifyResponse.
type finalOnly struct{ http.ResponseWriter }

func (w finalOnly) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.ResponseWriter.WriteHeader(status)
	}
}

// Unwrap lets the proxy flush, and take over the connection of a WebSocket.
func (w finalOnly) Unwrap() http.ResponseWriter { return w.ResponseWriter }
