package egress

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"maille/proto/livekit"
)

// refusing makes the bucket deny the matching requests until the result is cleared.
func (m *virtual) refusing(matches func(*http.Request) bool) *atomic.Bool {
	refuses, store := new(atomic.Bool), m.store
	refuses.Store(true)
	m.store = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refuses.Load() && matches(r) {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		} else {
			store.ServeHTTP(w, r)
		}
	})
	return refuses
}

func (m *virtual) undeleted() (text string) {
	for _, n := range m.all {
		text += fmt.Sprint(n.service.undeleted.problems())
	}
	return strings.ReplaceAll(text, "[]", "")
}

// Without the permissions for multipart uploads, a recording completes and loses its chunks. The parts that a crash has
// left are reported, and deleted once the permissions are granted.
func TestPartsAreDeletedOncePermitted(t *testing.T) {
	inMesh(t, func(m *virtual) {
		const key = "interrupted.mp4"
		bucket := func(method, target string) string {
			w := httptest.NewRecorder()
			m.store.ServeHTTP(w, httptest.NewRequest(method, "/meetings"+target, nil))
			return w.Body.String()
		}
		bucket(http.MethodPost, "/"+key+"?uploads")
		refuses := m.refusing(func(r *http.Request) bool { return r.URL.Query().Has("uploads") })
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		_, chunks := m.files()
		sum := sha256.Sum256([]byte(key))
		marker := fmt.Sprintf("%s/.upload-%x-A", path.Dir(chunks[0]), sum[:8])
		meta := map[string]string{"Last-Modified": time.Now().UTC().Format(http.TimeFormat)}
		if _, err := m.backend.PutObject("meetings", marker, meta, bytes.NewReader([]byte(key)), int64(len(key)), nil); err != nil {
			t.Fatal(err)
		}
		m.stop("paris", id)
		time.Sleep(5 * purgeInterval)
		finished, chunks := m.files()
		if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(finished) != 1 || len(chunks) != 1 {
			t.Errorf("%v with the files %v and the chunks %v", got.Status, finished, chunks)
		}
		if text := m.undeleted(); !strings.Contains(text, "s3:AbortMultipartUpload") {
			t.Errorf("the nodes report %q", text)
		}
		refuses.Store(false)
		time.Sleep(undeletedTTL + time.Minute)
		_, chunks = m.files()
		if uploads := bucket(http.MethodGet, "?uploads"); len(chunks) > 0 || strings.Contains(uploads, key) || m.undeleted() != "" {
			t.Errorf("left: %v, %s; the nodes report %q", chunks, uploads, m.undeleted())
		}
	}, "lyon", "paris")
}

// A failed deletion keeps the credentials that its retry needs.
func TestFailedDiscardIsRetried(t *testing.T) {
	inMesh(t, func(m *virtual) {
		refuses := m.refusing(func(r *http.Request) bool { return m.deleted.Load() && r.Method == http.MethodDelete })
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.deleted.Store(true)
		m.stop("paris", id)
		time.Sleep(10 * time.Minute)
		refuses.Store(false)
		time.Sleep(2 * purgeInterval)
		if _, chunks := m.files(); len(chunks) > 0 {
			t.Errorf("left in the bucket: %v", chunks)
		}
	}, "lyon", "paris")
}
