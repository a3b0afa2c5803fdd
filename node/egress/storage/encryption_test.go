package storage

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/node/config"
	"maille/node/egress/storage/storagetest"
	"maille/proto/livekit"
)

// memoryBucket returns a store that does not encrypt, but returns the request's headers when an object is read.
func memoryBucket(t *testing.T) (store http.Handler, keys func() []string) {
	backend := s3mem.New()
	if err := backend.CreateBucket("meetings"); err != nil {
		t.Fatal(err)
	}
	return gofakes3.New(backend).Server(), func() (keys []string) {
		list, err := backend.ListBucket("meetings", nil, gofakes3.ListBucketPage{})
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range list.Contents {
			keys = append(keys, o.Key)
		}
		return keys
	}
}

// openEncrypted opens the default bucket, which h serves.
func openEncrypted(t *testing.T, h http.Handler, encryption, key string) *S3 {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	cfg := config.S3{Endpoint: server.URL, AccessKey: "k", Secret: "s", Encryption: encryption, KMSKeyID: key}
	s, err := openDefault(t, cfg, new(livekit.S3Upload), func(*Bucket) {})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// writeAll uses each method that writes an object. The final file has size bytes.
func writeAll(t *testing.T, s *S3, size int) []error {
	ctx := t.Context()
	grow := func(list []byte, _ bool) ([]byte, error) { return append(list, "segment\n"...), nil }
	_, created := s.Update(ctx, "a.m3u8", grow) // first, so that the test object is written under its condition
	_, updated := s.Update(ctx, "a.m3u8", grow)
	_, checked := s.Check(ctx)
	_, written := s.Write(ctx, "a.jpeg", []byte("image"))
	_, finished := s.Finish(ctx, "a.mp4", bytes.NewReader(make([]byte, size)), int64(size))
	return []error{created, updated, checked, written, finished, s.Put(ctx, "1.mkv", []byte("a")), s.mark(ctx, ".open")}
}

func TestEveryWriteIsEncrypted(t *testing.T) {
	for _, tc := range []struct {
		setting, key, algorithm string
		size                    int
	}{
		{config.SSES3, "", "AES256", 1},
		{config.SSEKMS, "", "aws:kms", 1},
		{config.SSEKMS, "alias/meetings", "aws:kms", partBytes + 1},
		{"", "", "", 1},
	} {
		store, keys := memoryBucket(t)
		s := openEncrypted(t, storagetest.RequireEncryption(t, tc.algorithm, tc.key, store), tc.setting, tc.key)
		if err := errors.Join(writeAll(t, s, tc.size)...); err != nil {
			t.Errorf("%v: %v", tc, err)
		}
		want := []string{"a.jpeg", "a.m3u8", "a.mp4", s.prefix + ".open", s.prefix + "1.mkv"}
		if got := keys(); !slices.Equal(got, want) {
			t.Errorf("%v: stored %q, want %q", tc, got, want)
		}
	}
}

func TestStoreWithoutEncryptionReceivesNoContent(t *testing.T) {
	for name, answer := range map[string]func(http.ResponseWriter) (handled bool){
		"ignores the header": func(http.ResponseWriter) bool { return false },
		"uses another algorithm": func(w http.ResponseWriter) bool {
			w.Header().Set("X-Amz-Server-Side-Encryption", "AES256")
			return false
		},
		"has no KMS": func(w http.ResponseWriter) bool {
			http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusNotImplemented)
			return true
		},
	} {
		store, keys := memoryBucket(t)
		s := openEncrypted(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodPut || !answer(w) {
				store.ServeHTTP(w, r)
			}
		}), config.SSEKMS, "")
		for i, err := range writeAll(t, s, 1) {
			if err == nil || !isPermanent(err) || !strings.Contains(err.Error(), "record.s3.encryption") {
				t.Errorf("a store that %s: write %d: %v", name, i, err)
			}
		}
		if got := keys(); len(got) > 0 {
			t.Errorf("a store that %s has received %q", name, got)
		}
	}
}

func TestStoreStopsEncrypting(t *testing.T) {
	store, keys := memoryBucket(t)
	var encrypts atomic.Bool
	s := openEncrypted(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if encrypts.Load() {
			w.Header().Set("X-Amz-Server-Side-Encryption", "AES256")
		}
		store.ServeHTTP(w, r)
	}), config.SSES3, "")
	for _, name := range []string{"a", "b", "c", "d"} {
		encrypts.Store(name == "a" || name == "d")
		if _, err := s.Write(t.Context(), name, []byte(name)); (err == nil) != encrypts.Load() {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got := keys(); !slices.Equal(got, []string{"a", "b", "d"}) { // b reveals the change
		t.Errorf("stored %q", got)
	}
}

func TestEncryptionFollowsTheBucket(t *testing.T) {
	for _, tc := range []struct {
		node, endpoint, bucket string
		want                   bool
	}{
		{"http://store", "http://STORE/", "meetings", true},
		{"", "https://s3.eu-west-3.amazonaws.com", "meetings", true},
		{"http://store", "http://store", "payroll", false},
		{"http://store", "http://other", "meetings", false},
		{"http://store", "", "meetings", false},
	} {
		cfg := config.S3{Endpoint: tc.node, AccessKey: "node", Secret: "s", Encryption: config.SSES3}
		to := &livekit.S3Upload{
			Endpoint: tc.endpoint, Bucket: tc.bucket, AccessKey: "own", Secret: "s", ForcePathStyle: true,
		}
		s, err := openDefault(t, cfg, to, func(*Bucket) {})
		if err != nil || (s.encryption != nil) != tc.want {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

// Amazon S3 reports an exhausted KMS quota with status 400, which must not fail a recording.
func TestKMSErrors(t *testing.T) {
	for code, want := range map[string]string{
		"ThrottlingException": ErrUnavailable.Error(), "KMS.DisabledException": "is disabled",
		"AccessDenied": "kms:GenerateDataKey",
	} {
		refuse := newFake(func(*http.Request) (int, string) { return http.StatusBadRequest, code })
		_, err := openEncrypted(t, refuse, config.SSEKMS, "").Write(t.Context(), "a", []byte("a"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", code, err)
		}
	}
}
