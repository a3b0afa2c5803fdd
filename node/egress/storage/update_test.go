package storage

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

type updater interface {
	Update(ctx context.Context, name string, change func([]byte, bool) ([]byte, error)) (string, error)
	Size(ctx context.Context, name string) (int64, error)
}

// appendTo appends text to a file, and returns the content that it found. If meanwhile is not nil, it runs once between
// the read and the write.
func appendTo(t *testing.T, to updater, text string, meanwhile func()) (found string) {
	t.Helper()
	if _, err := to.Update(t.Context(), "/tv/list.m3u8", func(current []byte, exists bool) ([]byte, error) {
		if meanwhile != nil {
			meanwhile()
		}
		if found, meanwhile = string(current), nil; exists && current == nil {
			found = "unreadable"
		}
		return []byte(found + text), nil
	}); err != nil {
		t.Fatal(err)
	}
	return found
}

// checkAtomic lets two nodes update a file concurrently.
func checkAtomic(t *testing.T, a, b updater) {
	t.Helper()
	appendTo(t, a, "2", func() { appendTo(t, b, "1", nil) })
	appendTo(t, a, "4", func() { appendTo(t, b, "3", nil) })
	if _, err := a.Update(t.Context(), "tv/list.m3u8", func([]byte, bool) ([]byte, error) { return nil, io.EOF }); !errors.Is(err, io.EOF) {
		t.Errorf("a declined update returned %v", err)
	}
	if got := appendTo(t, a, "5", nil); got != "1234" {
		t.Errorf("the file contains %q", got)
	}
	if size, err := b.Size(t.Context(), "tv/list.m3u8"); size != 5 {
		t.Errorf("the file has %d bytes: %v", size, err)
	}
}

func TestUpdateInDirectory(t *testing.T) {
	d, err := OpenDirectory(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	checkAtomic(t, d, d)
}

// sharedBucket returns the stores of two nodes for a bucket that rejects the requests for which refuse returns a status.
func sharedBucket(t *testing.T, refuse func(*http.Request) (status int, code string)) (a, b *S3) {
	backend := s3mem.New()
	_ = backend.CreateBucket("meetings")
	store := gofakes3.New(backend).Server()
	_, bucket := simulated(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, code := refuse(r); status != 0 {
			http.Error(w, "<Error><Code>"+code+"</Code></Error>", status)
		} else {
			store.ServeHTTP(w, r)
		}
	}))
	open := func() *S3 {
		s, err := OpenS3(bucket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s
	}
	return open(), open()
}

func TestUpdateInBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		a, b := sharedBucket(t, func(*http.Request) (int, string) {
			if requests.Add(1)%7 == 0 {
				return http.StatusServiceUnavailable, "SlowDown"
			}
			return 0, ""
		})
		checkAtomic(t, a, b)
	})
}

// Some stores reject conditional writes, and some keys may only write. Each node finds that out once.
func TestUpdateInLimitedBucket(t *testing.T) {
	conditional := func(r *http.Request) bool {
		return r.Method == http.MethodPut && r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != ""
	}
	for _, tc := range []struct {
		refuse func(*http.Request) bool
		status int
		code   string
		found  string
	}{
		{conditional, http.StatusNotImplemented, "NotImplemented", "xxxx"},
		{conditional, http.StatusPreconditionFailed, "PreconditionFailed", "xxxx"},
		{func(r *http.Request) bool { return r.Method == http.MethodGet }, http.StatusForbidden, "AccessDenied", "unreadable"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var refused atomic.Int32
			s, _ := sharedBucket(t, func(r *http.Request) (int, string) {
				if !tc.refuse(r) {
					return 0, ""
				}
				refused.Add(1)
				return tc.status, tc.code
			})
			for range 4 {
				appendTo(t, s, "x", nil)
			}
			if got := appendTo(t, s, "x", nil); got != tc.found || refused.Load() > 2 {
				t.Errorf("%s: found %q after %d refusals", tc.code, got, refused.Load())
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		s, _ := sharedBucket(t, func(r *http.Request) (int, string) {
			if r.Method == http.MethodPut {
				return http.StatusForbidden, "AccessDenied"
			}
			return 0, ""
		})
		if _, err := s.Update(t.Context(), "list.m3u8", func([]byte, bool) ([]byte, error) { return nil, nil }); err == nil || !strings.Contains(err.Error(), "s3:PutObject") {
			t.Errorf("without permission to write: %v", err)
		}
	})
}
