package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/limits/destination"
	"maille/proto/livekit"
	"maille/relay/fault"
)

func accept(*http.Request) (int, string) { return 0, "" }

func mustOpen(t *testing.T, b Bucket) *S3 {
	t.Helper()
	s, err := OpenS3(b)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// everyOperation returns the error of each operation on s, which gets a minute.
func everyOperation(t *testing.T, s *S3) map[string]error {
	out := make(map[string]error)
	for name, do := range map[string]func(context.Context) error{
		"Check":   func(ctx context.Context) error { _, err := s.Check(ctx); return err },
		"Put":     func(ctx context.Context) error { return s.Put(ctx, "1.mkv", nil) },
		"List":    func(ctx context.Context) error { _, err := s.List(ctx); return err },
		"Get":     func(ctx context.Context) error { _, err := s.Get(ctx, "1.mkv"); return err },
		"Write":   func(ctx context.Context) error { _, err := s.Write(ctx, "1.ts", nil); return err },
		"Discard": s.Discard,
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		out[name] = do(ctx)
		cancel()
	}
	return out
}

func TestServerTextIsNotEchoed(t *testing.T) {
	response := func(status, body string) string {
		return fmt.Sprintf("HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body)
	}
	s3Error := func(code string) string { return "<Error><Code>" + code + "</Code><Message>INNER</Message></Error>" }
	for raw, want := range map[string]string{
		"INNER-2.0\r\n":                                       "unexpected response",
		response("400 INNER", "INNER"):                        "status 400",
		response("500 INNER", "INNER"):                        "status 500",
		response("400 Bad", s3Error("INNER")):                 "status 400",
		response("400 Bad\r\nX-Minio-Error-Desc: INNER", ""):  "status 400",
		response("302 Found\r\nLocation: /INNER", ""):         "status 302",
		response("404 Not Found", s3Error("NoSuchBucket")):    "create it",
		response("403 No", s3Error("RequestTimeTooSkewed")):   "clock",
		response("301 Moved", s3Error("PermanentRedirect")):   "s3.region",
		response("403 No", s3Error("SignatureDoesNotMatch")):  "s3.secret",
		response("200 OK\r\nLast-Modified: INNER", "<INNER>"): "",
	} {
		synctest.Test(t, func(t *testing.T) {
			_, bucket := simulated(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				conn, _, _ := http.NewResponseController(w).Hijack()
				_, _ = io.WriteString(conn, raw)
				_ = conn.Close()
			}))
			errs := everyOperation(t, mustOpen(t, bucket))
			if text := fmt.Sprint(errs); strings.Contains(text, "INNER") || !strings.Contains(fmt.Sprint(errs["Check"]), want) {
				t.Errorf("%q: want %q, got %s", raw, want, text)
			}
		})
	}
}

func TestResponsesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const endless = 16 << 20
		var sent atomic.Int64
		_, bucket := simulated(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			n, _ := io.Copy(w, io.NewSectionReader(zeros{}, 0, endless))
			sent.Add(n)
		}))
		err := mustOpen(t, bucket).Put(t.Context(), "1.mkv", nil)
		if time.Sleep(time.Minute); err == nil || sent.Load() == endless {
			t.Errorf("read %d bytes: %v", sent.Load(), err)
		}
	})
}

func TestDeniedEndpointIsNotRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(accept)
		_, bucket := simulated(t, f)
		bucket.Destinations.Deny = []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}
		start := time.Now()
		errs := everyOperation(t, mustOpen(t, bucket))
		delete(errs, "Discard") // has nothing to delete
		_, errs["Begin"] = begin(t, bucket)
		for name, err := range errs {
			if !destination.IsDenied(err) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if took := time.Since(start); took > 0 || len(f.requests) > 0 {
			t.Errorf("took %v and sent %q", took, f.requests)
		}
	})
}

// The operator's proxy is exempt from the lists, and the endpoint behind it is not.
func TestProxy(t *testing.T) {
	for endpoint, allowed := range map[string]bool{"http://192.0.2.1": true, "http://10.0.0.2": false, "http://inner": false, "http://10.0.0.1:9000": false} {
		synctest.Test(t, func(t *testing.T) {
			proxy := newFake(accept)
			_, bucket := simulated(t, proxy)
			bucket.To.Endpoint, bucket.To.ForcePathStyle = endpoint, true
			bucket.Destinations.Deny = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
			bucket.Resolve = func(context.Context, string) ([]string, error) { return []string{"10.0.0.2"}, nil }
			bucket.Proxy = func(r *http.Request) (*url.URL, error) {
				if r.URL.Host == "10.0.0.1:9000" { // as with NO_PROXY
					return nil, nil
				}
				return url.Parse("http://10.0.0.1:9000")
			}
			_, err := mustOpen(t, bucket).Check(t.Context())
			if allowed && err != nil || !allowed && !destination.IsDenied(err) || allowed != (len(proxy.requests) > 0) {
				t.Errorf("%s: %v, after %q", endpoint, err, proxy.requests)
			}
		})
	}
}

// A value that no HTTP header can carry is refused at the start, instead of being retried for days.
func TestInvalidHeadersAreRefused(t *testing.T) {
	const text = "SECRET\r\nX-Amz-Acl: public-read"
	for field, change := range map[string]func(*livekit.S3Upload){
		"s3.content_disposition": func(u *livekit.S3Upload) { u.ContentDisposition = text },
		"s3.metadata":            func(u *livekit.S3Upload) { u.Metadata = map[string]string{"a": text} },
		"s3.metadata has":        func(u *livekit.S3Upload) { u.Metadata = map[string]string{"a b": "c"} },
		"s3.session_token":       func(u *livekit.S3Upload) { u.SessionToken = text },
		"s3.access_key":          func(u *livekit.S3Upload) { u.AccessKey = text },
		"s3.region":              func(u *livekit.S3Upload) { u.Region = text },
		"s3.bucket":              func(u *livekit.S3Upload) { u.Bucket = "a/../b" },
	} {
		synctest.Test(t, func(t *testing.T) {
			_, bucket := simulated(t, newFake(accept))
			change(bucket.To)
			c, err := begin(t, bucket)
			if err == nil {
				defer c.Close()
			}
			if got := fmt.Sprint(err); !strings.Contains(got, field) || strings.Contains(got, "SECRET") {
				t.Errorf("%s: %v", field, err)
			}
		})
	}
}

func TestKeysStayText(t *testing.T) {
	for _, name := range []string{"50% off.ts", "a%2Fb.ts", "a?acl#b.ts", "a\r\nb \"c\".ts"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(accept)
			_, bucket := simulated(t, f)
			location, err := mustOpen(t, bucket).Write(t.Context(), name, []byte("x"))
			u, _ := url.Parse(location)
			if want := "/meetings/" + name; err != nil || f.objects[want] == 0 || u == nil || u.Path != want {
				t.Errorf("%q is stored as %v at %q: %v", name, f.objects, location, err)
			}
		})
	}
}

func TestPanicFailsTheRecording(t *testing.T) {
	for _, in := range []string{"Dial", "Proxy"} { // called by a goroutine of net/http, and by the one that copies chunks
		synctest.Test(t, func(t *testing.T) {
			_, sibling := simulated(t, newFake(accept))
			faults := fault.NewMonitor(slog.New(slog.DiscardHandler))
			failure := make(chan error, 1)
			bucket := sibling
			bucket.Unit = faults.Unit(fault.Recording, func(err error) { failure <- err })
			if in == "Dial" {
				bucket.Dial = func(context.Context, string, string) (net.Conn, error) { panic("injected") }
			} else {
				bucket.Proxy = func(*http.Request) (*url.URL, error) { panic("injected") }
			}
			d, err := OpenDisk(t.TempDir(), bucket.ID)
			if err != nil {
				t.Fatal(err)
			}
			c := Continue(mustOpen(t, bucket), d, true)
			defer c.Close()
			if err := <-failure; !errors.Is(err, fault.ErrPanic) || c.Put(t.Context(), "1.mkv", nil) != nil || c.Settle(t.Context()) {
				t.Errorf("%s: %v", in, err)
			}
			if n := faults.Counts()["recording"]; n != 1 {
				t.Errorf("%s: %d panics", in, n)
			}
			if err := mustOpen(t, sibling).Put(t.Context(), "1.mkv", nil); err != nil {
				t.Error(err)
			}
		})
	}
}
