package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

const content = "0123456789"

var fileURL = &url.URL{Scheme: "http", Host: "cdn.test", Path: "/file"}

// answer is how a server treats one request.
type answer struct {
	cutAfter     int64
	hangs        bool // instead of closing the connection
	status       int
	etag         string
	ignoresRange bool
	chunked      bool
}

// server gives its answers in turn, and repeats the last. It requires the cookie of its first answer.
type server struct {
	answers  []answer
	requests int
}

func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	a, w := s.answers[min(s.requests, len(s.answers)-1)], httptest.NewRecorder()
	if s.requests++; s.requests > 1 && r.Header.Get("Cookie") != "session=1" {
		a.status = http.StatusUnauthorized
	}
	if a.ignoresRange {
		r.Header.Del("Range")
	}
	w.Header().Set("Set-Cookie", "session=1")
	w.Header().Set("ETag", cmp.Or(a.etag, "first"))
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
	response := w.Result()
	if response.StatusCode = cmp.Or(a.status, response.StatusCode); a.chunked {
		response.ContentLength = -1
	}
	end := iotest.ErrReader(io.ErrUnexpectedEOF)
	if a.hangs {
		pipe, _ := io.Pipe()
		context.AfterFunc(r.Context(), func() { pipe.Close() })
		end = pipe
	}
	if a.cutAfter > 0 {
		response.Body = io.NopCloser(io.MultiReader(io.LimitReader(response.Body, a.cutAfter), end))
	}
	return response, nil
}

func TestResume(t *testing.T) {
	cut := answer{cutAfter: 3}
	for _, tt := range []struct {
		name, byteRange string
		answers         []answer
		want            string
		err             error
	}{
		{"cut again and again", "", []answer{{cutAfter: 1}}, content, nil},
		{"a range", "bytes=2-8", []answer{cut}, "2345678", nil},
		{"a hanging connection", "", []answer{{cutAfter: 3, hangs: true}}, content, nil},
		{"a short outage", "", []answer{cut, {status: 503}, {status: 429}, {}}, content, nil},
		{"no ranges", "", []answer{cut, {ignoresRange: true}}, content, nil},
		{"no length", "", []answer{{cutAfter: 3, chunked: true}, {}}, content, nil},
		{"a live stream", "", []answer{{cutAfter: 3, chunked: true, ignoresRange: true}}, "012", errNotResumable},
		{"a long outage", "", []answer{cut, {status: 503}}, "012", statusError(503)},
		{"an expired URL", "", []answer{cut, {status: 403}, {}}, "012", statusError(403)},
		{"a replaced file", "", []answer{cut, {etag: "second"}}, "012", errChanged},
	} {
		synctest.Test(t, func(t *testing.T) {
			response, err := newDownloader(http.Client{Transport: &server{answers: tt.answers}}).Get(t.Context(),
				fileURL, tt.byteRange, 2*time.Second)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if got, err := io.ReadAll(response.Body); string(got) != tt.want || !errors.Is(err, tt.err) {
				t.Errorf("%s: got %q and %v", tt.name, got, err)
			}
		})
	}
}

func TestCookiesAreLimited(t *testing.T) {
	j := newCookieJar()
	for i := range 2 * maxCookies {
		j.SetCookies(fileURL, []*http.Cookie{{Name: "session", Value: fmt.Sprint(i)}, {Name: fmt.Sprint("other", i)}})
	}
	if got := j.Cookies(fileURL); len(got) != maxCookies || got[0].Value != fmt.Sprint(2*maxCookies-1) {
		t.Errorf("got %d cookies, starting with %v", len(got), got[0])
	}
}
