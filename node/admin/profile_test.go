package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProfile(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end() // a node that is shutting down cuts the profile short
	for query, want := range map[string]int{"": http.StatusOK, "seconds=301": http.StatusBadRequest, "seconds=x": http.StatusBadRequest} {
		w := httptest.NewRecorder()
		(&Service{ctx: ended}).profile(w, httptest.NewRequest(http.MethodGet, "/?"+query, nil))
		if gzipped := strings.HasPrefix(w.Body.String(), "\x1f\x8b"); w.Code != want || gzipped != (want == http.StatusOK) {
			t.Errorf("%q: %d %.40q", query, w.Code, w.Body)
		}
	}
}
