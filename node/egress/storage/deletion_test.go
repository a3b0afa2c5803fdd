package storage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/bench/fasttest"
)

const (
	listUploads = "s3:ListBucketMultipartUploads"
	abortUpload = "s3:AbortMultipartUpload"
	largeFile   = "room/a.mp4"
)

// permissionFor returns the permission that a request needs.
func permissionFor(r *http.Request) string {
	switch q := r.URL.Query(); {
	case r.Method == http.MethodPut, r.Method == http.MethodPost:
		return "s3:PutObject"
	case q.Has("uploads"):
		return listUploads
	case q.Has("uploadId"):
		return abortUpload
	case r.Method == http.MethodDelete:
		return "s3:DeleteObject"
	case q.Has("prefix"):
		return "s3:ListBucket"
	}
	return "s3:GetObject"
}

// faultyBucket is a mock bucket whose permissions can change, and whose requests can fail.
type faultyBucket struct {
	t       *testing.T
	backend *s3mem.Backend
	server  http.Handler
	cfg     Bucket
	dir     string // the node's disk

	mu     sync.Mutex // guards the fields below
	denied []string
	fails  func() bool
	crash  context.CancelFunc // is called when an upload has started; the node then gets no further request through
	down   bool
}

func newFaultyBucket(t *testing.T, denied ...string) *faultyBucket {
	b := &faultyBucket{t: t, backend: s3mem.New(), dir: t.TempDir(), denied: denied}
	b.server = gofakes3.New(b.backend).Server()
	if err := b.backend.CreateBucket("meetings"); err != nil {
		t.Fatal(err)
	}
	_, b.cfg = simulated(t, b)
	b.cfg.Dir = "room"
	t.Cleanup(func() { time.Sleep(time.Second) }) // the server lingers after it has refused a body
	return b
}

func (b *faultyBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	denied, failed := b.down || slices.Contains(b.denied, permissionFor(r)), b.fails != nil && b.fails()
	if b.crash != nil && r.URL.Query().Has("partNumber") {
		b.crash()
		b.down, denied = true, true
	}
	b.mu.Unlock()
	switch {
	case denied:
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
	case failed: // the client does not retry this status by itself
		http.Error(w, "<Error><Code>XMinioStorageFull</Code></Error>", http.StatusInsufficientStorage)
	default:
		b.server.ServeHTTP(w, r)
	}
}

func (b *faultyBucket) set(fails func() bool, denied ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fails, b.denied, b.crash, b.down = fails, denied, nil, false
}

func (b *faultyBucket) open() (*S3, *Disk) {
	s, err := OpenS3(b.cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	d, err := OpenDisk(b.dir, b.cfg.ID)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _, _ = s.Close(), d.Close() })
	return s, d
}

// record stores a chunk, and then a file that needs a multipart upload, during which the node may crash.
func (b *faultyBucket) record(crash bool) {
	s, d := b.open()
	c, err := Begin(b.t.Context(), s, d)
	if err == nil {
		err = c.Put(b.t.Context(), "000-000001.mkv", []byte("chunk"))
	}
	if err != nil {
		b.t.Fatal(err)
	}
	defer c.stop()
	c.Settle(b.t.Context())
	ctx, cancel := context.WithCancel(b.t.Context())
	defer cancel()
	if crash {
		b.mu.Lock()
		b.crash = cancel
		b.mu.Unlock()
	}
	_, err = c.Offer(ctx, largeFile, zeros{}, Version{Node: "a", Size: partBytes + 1}, true)
	if (err != nil) != crash || (b.uploads() > 0) != crash {
		b.t.Fatalf("%d unfinished uploads after: %v", b.uploads(), err)
	}
}

func (b *faultyBucket) uploads() int {
	w := httptest.NewRecorder()
	b.server.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/meetings?uploads", nil))
	return strings.Count(w.Body.String(), "<Upload>")
}

// objects returns the keys that have a prefix.
func (b *faultyBucket) objects(prefix string) (keys []string) {
	list, err := b.backend.ListBucket("meetings", &gofakes3.Prefix{HasPrefix: true, Prefix: prefix}, gofakes3.ListBucketPage{})
	if err != nil {
		b.t.Fatal(err)
	}
	for _, o := range list.Contents {
		keys = append(keys, o.Key)
	}
	return keys
}

// deletions lists the ways in which media is deleted after a restart, and the prefix of the objects that each must delete.
var deletions = []struct {
	name, prefix string
	do           func(context.Context, *S3, *Disk) error
}{
	{"discard", "room/.unfinished/EG_1/", func(ctx context.Context, s *S3, d *Disk) error { return Continue(s, d, false).Discard(ctx) }},
	{"retire", "room/.unfinished/EG_1/", func(ctx context.Context, s *S3, d *Disk) error {
		c := Continue(s, d, false)
		versions, err := c.Versions(ctx, "a")
		if err != nil {
			return err
		}
		return c.Retire(ctx, []string{"000-000001.mkv"}, versions)
	}},
	{"purge", "room/.unfinished/EG_1/", func(ctx context.Context, s *S3, _ *Disk) error { return s.Discard(ctx) }},
	{"remove", largeFile, func(ctx context.Context, s *S3, _ *Disk) error { return s.Remove(ctx, largeFile) }},
}

// After a deletion that reports success, none of its objects and no unfinished upload remains, whichever permissions are
// withdrawn and whichever requests fail. Once the bucket works again, the deletion succeeds.
func TestDeletionIsHonest(t *testing.T) {
	permissions := []string{listUploads, abortUpload, "s3:DeleteObject", "s3:ListBucket", "s3:GetObject", "s3:PutObject"}
	for seed := range fasttest.IfFull(400, 12) {
		deletion := deletions[seed%len(deletions)]
		t.Run(fmt.Sprint(seed, deletion.name), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random, b := rand.New(rand.NewPCG(uint64(seed), 0)), newFaultyBucket(t)
				b.record(true)
				b.cfg.HasChunks = true
				for round := 0; ; round++ {
					var denied []string
					fails := func() bool { return random.IntN(8) == 0 }
					for _, p := range permissions {
						if random.IntN(4) == 0 {
							denied = append(denied, p)
						}
					}
					if round == 6 {
						fails, denied = nil, nil
					}
					b.set(fails, denied...)
					s, d := b.open()
					err := deletion.do(t.Context(), s, d)
					if left := b.objects(deletion.prefix); err == nil && (len(left) > 0 || b.uploads() > 0) {
						t.Errorf("success without %v, but %q and %d uploads remain", denied, left, b.uploads())
					}
					if err != nil && round == 6 {
						t.Errorf("with a working bucket: %v", err)
					}
					if err == nil || round == 6 {
						return
					}
				}
			})
		})
	}
}

// A key without the permissions for multipart uploads stores and deletes everything as before. Only after a crash does
// a deletion fail, and name them.
func TestKeyWithoutMultipartPermissions(t *testing.T) {
	for _, crash := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newFaultyBucket(t, listUploads, abortUpload)
			b.record(crash)
			b.set(nil, listUploads, abortUpload)
			for _, deletion := range slices.Concat(deletions[1:], deletions[:1]) {
				s, d := b.open()
				err := deletion.do(t.Context(), s, d)
				if text := fmt.Sprint(err); crash != (err != nil) || crash && !strings.Contains(text, listUploads+" and "+abortUpload) {
					t.Errorf("%s, crash %v: %v", deletion.name, crash, err)
				}
				if left := b.objects("room/.unfinished/EG_1/0"); len(left) > 0 {
					t.Errorf("%s, crash %v: %q remain", deletion.name, crash, left)
				}
			}
			if left := b.objects(""); !crash && len(left) > 0 {
				t.Errorf("%q remain", left)
			}
		})
	}
}

// A key that cannot keep chunks in the bucket leaves no marker there, so the node's disk must remember the upload.
func TestUploadOfAWriteOnlyKeyIsAborted(t *testing.T) {
	unreadable := []string{"s3:GetObject", "s3:ListBucket", "s3:DeleteObject"}
	for _, deletion := range deletions[:2] {
		synctest.Test(t, func(t *testing.T) {
			b := newFaultyBucket(t, unreadable...)
			b.record(true)
			for _, denied := range [][]string{append(unreadable, abortUpload), unreadable} {
				b.set(nil, denied...)
				s, d := b.open()
				err, allowed := deletion.do(t.Context(), s, d), !slices.Contains(denied, abortUpload)
				if (err == nil) != allowed || (b.uploads() == 0) != allowed || (len(Unfinished(b.dir)) == 0) != allowed {
					t.Errorf("%s without %v: %d uploads and %q remain after: %v", deletion.name, denied, b.uploads(), Unfinished(b.dir), err)
				}
			}
		})
	}
}
