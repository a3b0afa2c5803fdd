package storage

import (
	"math"
	"net/http/httptest"
	"testing"
	"time"
)

func TestMarkerNames(t *testing.T) {
	v := Version{"0123abcd", time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano(), math.MaxInt32, 5 << 40, true}
	if got, ok := parseMarker(v.marker()); !ok || got != v || !chunkName.MatchString(v.marker()) {
		t.Errorf("%s is read as %+v", v.marker(), got)
	}
}

func TestWhoMayTakeTheName(t *testing.T) {
	mine, stored := Version{Node: "a", OriginNs: 1, Samples: 50, Size: 500}, object{exists: true, size: 700}
	other := func(originNs, samples int64, pending bool) []Version {
		return []Version{{"b", originNs, samples, stored.size, pending}}
	}
	for _, tc := range []struct {
		name            string
		m               markers
		current         object
		mayCreate, want bool
	}{
		{"no file yet", markers{open: true}, object{}, false, true},
		{"an earlier recording's file", markers{open: true}, stored, false, true},
		{"a file whose chunks are gone", markers{}, stored, true, false},
		{"such a file may have been deleted", markers{}, object{}, false, false},
		{"it is known that there was none", markers{}, object{}, true, true},
		{"a version with less", markers{versions: other(1, 40, false)}, stored, false, true},
		{"an equal version", markers{versions: other(1, 50, true)}, stored, false, true},
		{"an equal version that is probably listed", markers{true, other(1, 50, false)}, stored, false, false},
		{"an equal version that no node has listed", markers{true, other(1, 50, false)}, stored, true, true},
		{"a version with more", markers{true, other(1, 60, false)}, stored, true, false},
		{"it was stored after the object was read", markers{true, other(1, 60, false)}, object{}, true, false},
		{"its node failed after the upload", markers{true, other(1, 60, true)}, stored, true, false},
		{"its node failed before the upload", markers{true, other(1, 60, true)}, object{}, false, true},
		{"a shorter file of other chunks", markers{true, other(2, 40, false)}, stored, true, false},
	} {
		if got := tc.m.allow(mine, tc.current, tc.mayCreate); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
}

func TestConditionIsOnTheCompletingRequest(t *testing.T) {
	ctx := ifUnchanged(t.Context(), object{exists: true, etag: "e"})
	for _, tc := range []struct{ method, query, want string }{
		{"PUT", "", `"e"`},
		{"POST", "uploads=", ""},
		{"PUT", "partNumber=1&uploadId=u", ""},
		{"POST", "uploadId=u", `"e"`},
	} {
		r := withCondition(httptest.NewRequestWithContext(ctx, tc.method, "/bucket/key?"+tc.query, nil))
		if got := r.Header.Get("If-Match"); got != tc.want {
			t.Errorf("%s ?%s: %q", tc.method, tc.query, got)
		}
	}
}
