package storage

import (
	"context"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/proto/livekit"
)

func TestS3(t *testing.T) {
	backend := s3mem.New()
	server := httptest.NewServer(gofakes3.New(backend).Server())
	defer server.Close()
	if err := backend.CreateBucket("meetings"); err != nil {
		t.Fatal(err)
	}
	open := func(bucket string) *S3 {
		s, err := OpenS3(testBucket(&livekit.S3Upload{
			AccessKey: "key", Secret: "secret", Region: "eu-west-1", Endpoint: server.URL, Bucket: bucket, ForcePathStyle: true,
			Metadata: map[string]string{"owner": "ann"},
		}))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	ctx := t.Context()
	missing := open("other")
	defer missing.Close()
	if _, err := missing.Check(ctx); err == nil || !strings.Contains(err.Error(), "bucket other") {
		t.Errorf("a bucket that does not exist: %v", err)
	}
	s := open("meetings")
	defer s.Close()
	if able, err := s.Check(ctx); err != nil || !able {
		t.Error(able, err)
	}
	for _, chunk := range []string{"000-000001.mkv", "000-000000.mkv", "000-000001.mkv"} {
		if err := s.Put(ctx, chunk, []byte(chunk)); err != nil {
			t.Fatal(err)
		}
	}
	names, err := s.List(ctx)
	if err != nil || !slices.Equal(names, []string{"000-000000.mkv", "000-000001.mkv"}) {
		t.Errorf("chunks: %v %v", names, err)
	}
	r, err := s.Get(ctx, names[1])
	if err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(r); err != nil || string(b) != names[1] {
		t.Errorf("piece: %q %v", b, err)
	}
	_ = r.Close()

	const size = 20 << 20 // forces a multipart upload
	placed, err := s.Finish(ctx, "/recordings/1.mp4", zeros{}, size)
	name, location := placed.Filename, placed.Location
	if err != nil || name != "recordings/1.mp4" || location != server.URL+"/meetings/recordings/1.mp4" {
		t.Errorf("%s at %s: %v", name, location, err)
	}
	object, err := backend.GetObject("meetings", name, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer object.Contents.Close()
	if object.Size != size || object.Metadata["Content-Type"] != "video/mp4" || object.Metadata["X-Amz-Meta-Owner"] != "ann" {
		t.Errorf("object of %d bytes: %v", object.Size, object.Metadata)
	}
	if err := s.Discard(ctx); err != nil {
		t.Error(err)
	}
	if names, err := s.List(ctx); err != nil || len(names) > 0 {
		t.Errorf("chunks remain: %v %v", names, err)
	}
}

type zeros struct{}

func (zeros) ReadAt(b []byte, _ int64) (int, error) { clear(b); return len(b), nil }

// testBucket returns a Bucket for the given upload settings, with a stub DNS resolver.
func testBucket(u *livekit.S3Upload) Bucket {
	return Bucket{
		To: u, Dir: "recordings", ID: "EG_1", Dial: new(net.Dialer).DialContext, OnWait: func(error) {},
		Resolve: func(_ context.Context, host string) ([]string, error) {
			if host == "meetings.minio" {
				return nil, &net.DNSError{Name: host, IsNotFound: true}
			}
			return []string{"192.0.2.1"}, nil
		},
	}
}
