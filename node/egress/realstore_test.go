package egress

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"maps"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/pion/rtp"
	"google.golang.org/protobuf/proto"

	"maille/bench/encoded"
	"maille/node/egress/storage"
	"maille/proto/livekit"
)

// videoPackets returns 9 s of video at 18 Mbit/s, which is large enough to need a multipart upload.
func videoPackets() (out []encoded.Packet) {
	const fps, perFrame, size = 20, 96, 1200
	for n := range 9 * fps {
		for i := range perFrame {
			b := bytes.Repeat([]byte{byte(n)}, size)
			if b[0] = 0; i == 0 { // VP8 payload descriptor; the first packet adds frame type and size
				copy(b, []byte{0x10, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x40, 0x01, 0xf0, 0})
			}
			out = append(out, encoded.Packet{At: time.Duration(n) * time.Second / fps, Packet: &rtp.Packet{Header: rtp.Header{
				Version: 2, SequenceNumber: uint16(n*perFrame + i), Timestamp: uint32(n) * 90000 / fps, SSRC: 1, Marker: i == perFrame-1,
			}, Payload: b}})
		}
	}
	return out
}

var away = flag.Duration("away", 0, "how long the S3 server of TestRealStoreDies stays down")

// The S3 server and the uploading node are killed together at each stage of an upload. In the end every file must be
// complete and stored once, with nothing else left in the bucket.
func TestRealStoreDies(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		ending bool // the request is made after the recording has stopped
		at     func(r *http.Request) bool
	}{
		{"first chunk", false, func(r *http.Request) bool {
			return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "-000000.mkv")
		}},
		{"later chunk", false, func(r *http.Request) bool {
			return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "-000001.mkv")
		}},
		{"file", true, func(r *http.Request) bool { return r.URL.Query().Get("partNumber") == "2" }},
		{"completion", true, func(r *http.Request) bool { return r.Method == http.MethodPost && r.URL.Query().Has("uploadId") }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := startWeed(t)
			m := s.mesh("lyon", "paris")
			id := m.record("lyon", "cleo", "talk", m.upload)
			killed := make(chan struct{})
			s.mu.Lock()
			s.killAt, s.killed = tc.at, killed
			s.mu.Unlock()
			restart := make(chan func(), 1)
			go func() {
				<-killed
				restart <- m.fail("lyon")
			}()
			m.speak("cleo", videoPackets())
			if tc.ending {
				m.stop("paris", id)
			}
			until(t, "the store is killed", func() bool { return len(restart) > 0 })
			if !tc.ending {
				m.stop("paris", id)
			}
			again := <-restart
			time.Sleep(*away)
			s.start()
			again()
			var info *livekit.EgressInfo
			var left []string
			defer func() {
				if t.Failed() {
					t.Logf("%v, left in the bucket: %q", info, left)
				}
			}()
			// The recording can end before the failed node has added the chunks on its disk.
			until(t, "all files are there", func() bool {
				salvaged := len(storage.Unfinished(m.node("lyon").dir)) == 0
				info = m.get("paris", id)
				return salvaged && proto.Equal(info, m.get("lyon", id)) && ended(info) && !missingFile(info)
			})
			if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || info.Error != "" {
				t.Fatalf("in the end: %s, %q", info.Status, info.Error)
			}
			var length time.Duration
			want := make(map[string]int64)
			for _, f := range info.FileResults {
				length += time.Duration(f.Duration)
				want[f.Filename] = f.Size
			}
			if length < 8*time.Second || len(want) != len(info.FileResults) || tc.ending && len(want) != 1 {
				t.Errorf("%v in %v", length, info.FileResults)
			}
			var files map[string]int64
			until(t, "the chunks are deleted", func() bool {
				files, left = s.objects("meetings")
				return len(left) == 0
			})
			manifest := path.Join(path.Dir(info.FileResults[0].Filename), info.EgressId+".json")
			// A recording whose file comes from the failed node can end, and give up on its manifest, before the store is back.
			if tc.ending || info.ManifestLocation != "" || files[manifest] > 0 {
				want[manifest] = max(files[manifest], 1)
			}
			if !maps.Equal(files, want) {
				t.Errorf("files %v, want %v", files, want)
			}
		})
	}
}

// Recording works with a write-only key, with a bucket that has Object Lock enabled, and with virtual-hosted-style
// bucket addressing.
func TestRealStoreAccess(t *testing.T) {
	t.Parallel()
	s := startWeed(t)
	s.make("locked", minio.MakeBucketOptions{ObjectLocking: true})
	s.make("kept", minio.MakeBucketOptions{ObjectLocking: true})
	mode, days, unit := minio.Governance, uint(1), minio.Days
	if err := s.admin.SetObjectLockConfig(t.Context(), "kept", &mode, &days, &unit); err != nil {
		t.Fatal(err)
	}
	m := s.mesh("paris")
	keys, ids := map[string]string{"meetings": "writer", "locked": "all", "kept": "all"}, make(map[string]string)
	for bucket, key := range keys {
		to := proto.CloneOf(m.upload)
		to.Bucket, to.AccessKey = bucket, key
		ids[bucket] = m.record("paris", "ann", "talk", to)
	}
	m.speak("ann", speech(time.Second))
	for bucket, id := range ids {
		m.stop("paris", id)
		until(t, "the recording ends", func() bool { return ended(m.get("paris", id)) })
		if info := m.get("paris", id); info.Status != livekit.EgressStatus_EGRESS_COMPLETE {
			t.Errorf("%s: %v", bucket, info)
		}
		until(t, "the file exists, and chunks remain only under a retention policy", func() bool {
			files, left := s.objects(bucket)
			return len(files) == 2 && files["talk.ogg"] > 0 && files[id+".json"] > 0 && (len(left) == 0 || bucket == "kept")
		})
	}
	readAndRemove(t, s, m.upload, "locked")
	m.upload.ForcePathStyle = false
	_, port, _ := net.SplitHostPort(s.proxy.Listener.Addr().String())
	m.upload.Endpoint = "http://s3.test:" + port
	b, err := storage.OpenS3(storage.Bucket{
		To: m.upload, ID: "EG_host", OnWait: func(error) {}, Resolve: func(context.Context, string) ([]string, error) { return []string{s.ip}, nil },
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, s.proxy.Listener.Addr().String())
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	able, err := b.Check(t.Context())
	err = errors.Join(err, b.Put(t.Context(), "1.mkv", []byte("piece")))
	chunks, failed := b.List(t.Context())
	placed, late := b.Finish(t.Context(), "host.ogg", strings.NewReader("whole"), 5)
	err = errors.Join(err, failed, late, b.Discard(t.Context()))
	if !able || err != nil || !slices.Equal(chunks, []string{"1.mkv"}) ||
		placed.Location != "http://meetings.s3.test:"+port+"/host.ogg" {
		t.Errorf("by name: able is %v, pieces %v, the file at %s: %v", able, chunks, placed.Location, err)
	}
	if files, left := s.objects("meetings"); files["host.ogg"] != 5 || len(left) > 0 {
		t.Errorf("by name: %v %v", files, left)
	}
}

// readAndRemove checks that no version of a removed file stays in a versioned bucket.
func readAndRemove(t *testing.T, s *weed, to *livekit.S3Upload, bucket string) {
	to = proto.CloneOf(to)
	to.Bucket = bucket
	b, err := storage.OpenS3(storage.Bucket{To: to, OnWait: func(error) {}, Dial: new(net.Dialer).DialContext})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	for _, text := range []string{"first", "second"} {
		if _, err := b.Write(t.Context(), "a/notes.md", []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	part := make([]byte, 3)
	if err := errors.Join(b.ReadAt(t.Context(), "a/notes.md", part, 2), b.Remove(t.Context(), "a/notes.md")); err != nil || string(part) != "con" {
		t.Errorf("read %q: %v", part, err)
	}
	for o := range s.admin.ListObjectsIter(t.Context(), bucket, minio.ListObjectsOptions{Prefix: "a/notes", WithVersions: true, Recursive: true}) {
		t.Errorf("version %q of %q is left: %v", o.VersionID, o.Key, o.Err)
	}
}
