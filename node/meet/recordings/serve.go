package recordings

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/document"
	"maille/node/meet/webapi"
	filespb "maille/proto/files"
)

const (
	// transferLimit caps a node's concurrent downloads, each of which holds one block of its file in memory.
	// roomTransferLimit keeps one meeting's hosts from taking them all; a player opens two or three.
	transferLimit, roomTransferLimit = 256, 16
	// publicTransferLimit replaces roomTransferLimit for shared files, which a whole team opens together.
	publicTransferLimit = 64
	// stallTimeout ends a transfer that the client has stopped reading. A paused player requests the rest later.
	stallTimeout = time.Minute
)

// Readers have separate limits, so that a popular link does not shut out the hosts.
type Readers int

const (
	Hosts Readers = iota
	Public
)

// contentTypes has no type that a browser executes, because participants and a model choose the text of some files.
var contentTypes = map[string]string{
	"mp4": "video/mp4", "webm": "video/webm", "ogg": "audio/ogg", "mp3": "audio/mpeg",
	"vtt": "text/vtt; charset=utf-8", "md": "text/plain; charset=utf-8", "json": "application/json",
	"odt": document.ODTType,
}

// Serve sends one of a meeting's files, or the requested range of it. If it returns an error, it has written nothing.
func (s *Service) Serve(c *webapi.Call, name string, who Readers) error {
	f, err := s.files.Get(c.Room, name)
	if err != nil {
		return err
	}
	return s.send(c, f, f.Extension, who, func() (io.ReadSeeker, error) { return s.files.Open(c.R.Context(), f) })
}

// send is like Serve for the content that open derives from a file.
func (s *Service) send(
	c *webapi.Call, f *filespb.File, extension string, who Readers, open func() (io.ReadSeeker, error),
) error {
	w, r := c.W, c.R
	if !s.transfers[who].acquire(f.Room, [...]int{Hosts: roomTransferLimit, Public: publicTransferLimit}[who]) {
		return status.Error(codes.Unavailable, "too many downloads are in progress; retry later")
	}
	defer s.transfers[who].release(f.Room)
	content, err := open()
	if err != nil {
		return err
	}
	item, disposition := newItem(f, ready), "inline"
	if r.URL.Query().Has("download") {
		disposition = "attachment"
	}
	kind, started := c.Language().Text("kind_"+item.Kind), item.Started.Format("2006-01-02T150405Z")
	webapi.NameFile(w, disposition, extension, c.Meeting.Title, kind, started)
	h := w.Header()
	h.Set("Content-Type", cmp.Or(contentTypes[extension], "application/octet-stream"))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	h.Set("ETag", fmt.Sprintf(`"%x"`, f.WrittenNs))   // lets a browser resume a download
	if strings.Contains(r.Header.Get("Range"), ",") { // each range would fetch a block, however small it is
		r = r.Clone(r.Context())
		r.Header.Del("Range")
	}
	http.ServeContent(progressWriter{w}, r, "", time.Time{}, content)
	return nil
}

// progressWriter replaces the server's deadline for the whole response, which a long recording exceeds.
type progressWriter struct{ http.ResponseWriter }

func (w progressWriter) Write(p []byte) (int, error) {
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(stallTimeout))
	return w.ResponseWriter.Write(p)
}

// transfers counts the responses in progress.
type transfers struct {
	mu     sync.Mutex // guards the fields below
	total  int
	byRoom map[string]int
}

func (t *transfers) acquire(room string, limit int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.total >= transferLimit || t.byRoom[room] >= limit {
		return false
	}
	if t.byRoom == nil {
		t.byRoom = make(map[string]int)
	}
	t.total++
	t.byRoom[room]++
	return true
}

func (t *transfers) release(room string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total--
	if t.byRoom[room]--; t.byRoom[room] == 0 {
		delete(t.byRoom, room)
	}
}
