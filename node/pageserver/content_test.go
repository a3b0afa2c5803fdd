package pageserver

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestForwardsAttachmentsAndBackgrounds(t *testing.T) {
	const chunkPath = "/m/api/meetings/0123abcdefghij-e2ee/attachments/ID?offset=4096"
	chunk := strings.Repeat("\x00\xff", 1<<19)
	server := start(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.Method + " " + r.RequestURI {
		case "POST " + chunkPath:
			if string(must(io.ReadAll(r.Body))) == chunk {
				w.WriteHeader(http.StatusNoContent)
			}
		case "GET " + chunkPath:
			w.Header().Set("Content-Type", "application/octet-stream")
			w.Header().Set("Content-Disposition", "attachment")
			_, _ = io.WriteString(w, chunk)
		case "GET /m/backgrounds/11":
			w.Header().Set("Content-Type", "image/webp")
		}
	})
	posted := must(server.Client().Post(server.URL+chunkPath, "application/octet-stream", strings.NewReader(chunk)))
	_ = posted.Body.Close()
	if posted.StatusCode != http.StatusNoContent {
		t.Errorf("the upload gets %s", posted.Status)
	}
	response, body := get(t, server, chunkPath)
	if body != chunk || response.Header.Get("Content-Disposition") != "attachment" {
		t.Errorf("the download has %d bytes, and the headers %v", len(body), response.Header)
	}
	if response, _ := get(t, server, "/m/backgrounds/11"); response.Header.Get("Content-Type") != "image/webp" {
		t.Errorf("a background gets %s, and the headers %v", response.Status, response.Header)
	}
}
