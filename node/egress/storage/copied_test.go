package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/bench/sim"
	"maille/proto/livekit"
)

// fake is a minimal S3 server. Its answer function returns the error response for a request, or an empty code for
// success.
type fake struct {
	answer func(r *http.Request) (status int, code string)

	mu       sync.Mutex // guards the fields below
	requests []string
	objects  map[string]int // size in bytes, by path
}

func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n, _ := io.Copy(io.Discard, r.Body)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, r.Method+" "+r.Host+r.URL.EscapedPath())
	if status, code := f.answer(r); code != "" {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, "<Error><Code>"+code+"</Code></Error>")
		return
	}
	w.Header().Set("ETag", `"0"`)
	w.Header().Set("Last-Modified", time.Unix(1e9, 0).UTC().Format(http.TimeFormat))
	switch r.Method {
	case http.MethodPut:
		f.objects[r.URL.Path] = int(n)
	case http.MethodDelete:
		delete(f.objects, r.URL.Path)
		w.WriteHeader(http.StatusNoContent)
	case http.MethodGet:
		if r.URL.RawQuery != "" {
			_, _ = io.WriteString(w, "<ListBucketResult/>")
		}
	}
}

func newFake(answer func(r *http.Request) (int, string)) *fake {
	return &fake{answer: answer, objects: make(map[string]int)}
}

// simulated serves a bucket from the host "store" of a simulated network, until the test ends.
func simulated(t *testing.T, h http.Handler) (*sim.Network, Bucket) {
	t.Helper()
	network := sim.New(1)
	t.Cleanup(func() { network.Close() })
	ln, err := network.Host("store", "eu", "10.0.0.1").Listen("tcp", ":9000")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	return network, Bucket{
		To: &livekit.S3Upload{AccessKey: "k", Secret: "s", Region: "eu", Endpoint: "http://10.0.0.1:9000", Bucket: "meetings"},
		ID: "EG_1", Dial: network.Host("node", "eu", "10.0.0.2").DialContext, OnWait: func(error) {},
	}
}

// begin starts a recording and stores one chunk.
func begin(t *testing.T, b Bucket) (*Copied, error) {
	t.Helper()
	s, err := OpenS3(b)
	if err != nil {
		t.Fatal(err)
	}
	d, err := OpenDisk(t.TempDir(), b.ID)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	c, err := Begin(ctx, s, d)
	if err != nil {
		return nil, errors.Join(err, d.Close(), s.Close())
	}
	return c, c.Put(t.Context(), "000-000000.mkv", []byte("piece"))
}

// A store that is busy or unreachable for ten minutes, either during the final upload or from the start, only delays
// the file.
func TestLongOutage(t *testing.T) {
	for _, when := range []string{"busy", "gone", "busy from the start"} {
		t.Run(when, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out sync.Mutex
				busy := when == "busy from the start"
				f := newFake(func(*http.Request) (int, string) {
					out.Lock()
					defer out.Unlock()
					if busy {
						return http.StatusServiceUnavailable, "SlowDown"
					}
					return 0, ""
				})
				network, bucket := simulated(t, f)
				var reasons []error
				bucket.OnWait = func(err error) { reasons = append(reasons, err) }
				c, err := begin(t, bucket)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				if c.Local(0); when != "busy from the start" && !c.Settle(t.Context()) {
					t.Error("the chunk is not in the bucket")
				}
				if when == "gone" {
					network.Isolate("store")
				} else {
					out.Lock()
					busy = true
					out.Unlock()
				}
				time.AfterFunc(10*time.Minute, func() {
					network.Rejoin("store")
					out.Lock()
					defer out.Unlock()
					busy = false
				})
				start := time.Now()
				if _, err := c.Finish(t.Context(), "a.ogg", strings.NewReader("whole"), 5); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(start); took > 12*time.Minute {
					t.Errorf("stored after %v", took)
				}
				if n := len(reasons); n < 2 || reasons[0] == nil || reasons[n-1] != nil {
					t.Errorf("reasons: %v", reasons)
				}
				if err := c.Discard(t.Context()); err != nil {
					t.Error(err)
				}
				f.mu.Lock()
				defer f.mu.Unlock()
				if f.objects["/meetings/a.ogg"] == 0 {
					t.Errorf("objects: %v", f.objects)
				}
			})
		})
	}
}

// A write-only key, which is all that LiveKit Egress needs, is sufficient. The chunks then stay on the node.
func TestWriteOnlyKey(t *testing.T) {
	f := newFake(func(r *http.Request) (int, string) {
		if r.Method != http.MethodPut {
			return http.StatusForbidden, "AccessDenied"
		}
		return 0, ""
	})
	server := httptest.NewServer(f)
	defer server.Close()
	c, err := begin(t, testBucket(&livekit.S3Upload{AccessKey: "k", Secret: "s", Region: "eu", Endpoint: server.URL, Bucket: "meetings"}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if !c.Local(time.Hour) || c.Settle(t.Context()) {
		t.Error("chunks should stay on the node")
	}
	if names, err := c.List(t.Context()); err != nil || len(names) != 1 {
		t.Errorf("pieces: %v %v", names, err)
	}
	if _, err := c.Finish(t.Context(), "a.ogg", strings.NewReader("whole"), 5); err != nil {
		t.Error(err)
	}
	if err := c.Discard(t.Context()); err != nil {
		t.Error(err)
	}
	if len(f.objects) != 2 || f.objects["/meetings/a.ogg"] == 0 || f.objects["/meetings/recordings/.unfinished/check"] == 0 {
		t.Errorf("objects: %v", f.objects)
	}
}

// Permanent errors are reported when the recording starts, with advice on how to fix them.
func TestPermanentErrorsAtStart(t *testing.T) {
	for code, want := range map[string]string{
		"AccessDenied": "s3:PutObject", "NoSuchBucket": "create it", "InvalidAccessKeyId": "s3.access_key", "SignatureDoesNotMatch": "s3.secret",
	} {
		server := httptest.NewServer(newFake(func(*http.Request) (int, string) { return http.StatusForbidden, code }))
		_, err := begin(t, testBucket(&livekit.S3Upload{AccessKey: "k", Secret: "s", Region: "eu", Endpoint: server.URL, Bucket: "meetings"}))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "bucket meetings") {
			t.Errorf("%s: %v", code, err)
		}
		server.Close()
	}
}

// Requests use the same addresses as the AWS SDKs, and the returned location matches.
func TestAddresses(t *testing.T) {
	f := newFake(func(*http.Request) (int, string) { return 0, "" })
	server := httptest.NewServer(f)
	defer server.Close()
	for _, tc := range []struct {
		endpoint string
		path     bool
		want     string
	}{
		{"http://store.example", false, "meetings.store.example/"},
		{"http://store.example", true, "store.example/meetings/"},
		{"http://192.0.2.1:9000", false, "192.0.2.1:9000/meetings/"},
		{"http://minio:9000", false, "minio:9000/meetings/"}, // no per-bucket host names
		{"http://store.example/storage/v1/s3/", true, "store.example/storage/v1/s3/meetings/"},
		{"http://store.example/a%20b", false, "meetings.store.example/a%20b/"},
	} {
		b := testBucket(&livekit.S3Upload{AccessKey: "k", Secret: "s", Endpoint: tc.endpoint, Region: "eu", Bucket: "meetings", ForcePathStyle: tc.path})
		b.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
		}
		s, err := OpenS3(b)
		if err != nil {
			t.Errorf("%s: %v", tc.endpoint, err)
			continue
		}
		f.requests = nil
		placed, err := s.Finish(t.Context(), "réunion 1+1.ogg", strings.NewReader("whole"), 5)
		const name = "r%C3%A9union%201%2B1.ogg"
		if err != nil || len(f.requests) != 1 || f.requests[0] != "PUT "+tc.want+name ||
			!strings.HasPrefix(placed.Location, "http://"+tc.want) {
			t.Errorf("%s: %v at %s, %v", tc.endpoint, f.requests, placed.Location, err)
		}
		_ = s.Close()
	}
	for endpoint, ok := range map[string]bool{"": true, "s3.example.org": true, "http://127.0.0.1:9000": true, "ftp://x": false, "https://": false, "https://x/?y": false} {
		s, err := OpenS3(testBucket(&livekit.S3Upload{Endpoint: endpoint, Bucket: "b"}))
		if (err == nil) != ok {
			t.Errorf("%q: %v", endpoint, err)
		}
		if err == nil {
			_ = s.Close()
		}
	}
}

func TestRetryableErrors(t *testing.T) {
	answer := func(status int, code string) error {
		return fmt.Errorf("x: %w", minio.ErrorResponse{StatusCode: status, Code: code})
	}
	for _, tc := range []struct {
		err     error
		refused bool
	}{
		{answer(403, "AccessDenied"), true},
		{answer(404, "NoSuchBucket"), true},
		{answer(301, "PermanentRedirect"), true},
		{answer(503, "SlowDown"), false},
		{answer(500, "InternalError"), false},
		{answer(429, "429 Too Many Requests"), false},
		{answer(404, "NoSuchUpload"), false},
		{answer(403, "RequestTimeTooSkewed"), false},
		{io.ErrUnexpectedEOF, false},
	} {
		if isPermanent(tc.err) != tc.refused {
			t.Errorf("%v: refused is %v", tc.err, !tc.refused)
		}
	}
}

// A chunk that is overwritten while it is being copied is copied again.
func TestDraftsAreReplaced(t *testing.T) {
	var c *Copied
	again := true
	f := newFake(func(r *http.Request) (int, string) {
		if again && strings.HasSuffix(r.URL.Path, ".mkv") {
			again = false
			if err := c.Put(context.Background(), "1.mkv", bytes.Repeat([]byte("x"), 1000)); err != nil {
				t.Error(err)
			}
		}
		return 0, ""
	})
	server := httptest.NewServer(f)
	defer server.Close()
	s, err := OpenS3(testBucket(&livekit.S3Upload{AccessKey: "k", Secret: "s", Region: "eu", Endpoint: server.URL, Bucket: "meetings"}))
	if err != nil {
		t.Fatal(err)
	}
	d, err := OpenDisk(t.TempDir(), "EG_1")
	if err != nil {
		t.Fatal(err)
	}
	if c, err = Begin(t.Context(), s, d); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Put(t.Context(), "1.mkv", []byte("x")); err != nil || !c.Settle(t.Context()) {
		t.Error(err)
	}
	if n := f.objects["/meetings/recordings/.unfinished/EG_1/1.mkv"]; n < 1000 {
		t.Errorf("the bucket has the draft, of %d bytes", n)
	}
}

// If the store is busy partway through the check, the check is retried instead of concluding that the key is
// write-only.
func TestBusyDuringCheck(t *testing.T) {
	for status, again := range map[int]bool{http.StatusServiceUnavailable: true, http.StatusForbidden: false, http.StatusNotImplemented: false} {
		deletes := 0
		server := httptest.NewServer(newFake(func(r *http.Request) (int, string) {
			if r.Method == http.MethodDelete {
				if deletes++; deletes == 1 {
					return status, "Error"
				}
			}
			return 0, ""
		}))
		c, err := begin(t, Bucket{
			To: &livekit.S3Upload{AccessKey: "k", Secret: "s", Region: "eu", Endpoint: server.URL, Bucket: "meetings"},
			ID: "EG_1", Dial: new(net.Dialer).DialContext, OnWait: func(error) {},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Settle(t.Context()); got != again {
			t.Errorf("after status %d the chunk is in the bucket: %v", status, got)
		}
		_ = c.Close()
		server.Close()
	}
}

// Discard waits for an upload in flight before it lists the chunks, and returns an error if that upload takes too long.
func TestDiscardWaitsForAnUpload(t *testing.T) {
	for _, slow := range []time.Duration{10 * time.Second, 2 * uploadTimeout} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(func(*http.Request) (int, string) { return 0, "" })
			_, bucket := simulated(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, ".mkv") {
					time.Sleep(slow)
				}
				f.ServeHTTP(w, r)
			}))
			c, err := begin(t, bucket)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			time.Sleep(time.Second)
			err = c.Discard(t.Context())
			time.Sleep(slow)
			f.mu.Lock()
			defer f.mu.Unlock()
			if late := strings.HasSuffix(f.requests[len(f.requests)-1], ".mkv"); late != (slow > uploadTimeout) || late != (err != nil) {
				t.Errorf("a chunk that takes %v: %v, after the requests %q", slow, err, f.requests)
			}
		})
	}
}
