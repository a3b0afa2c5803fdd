package integration

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/proto/livekit"
)

// bucket is a fake S3 server with one bucket, running on its own simulated host.
type bucket struct {
	t       testing.TB
	backend gofakes3.Backend
	upload  *livekit.S3Upload
}

func (c *Cluster) bucket() *bucket {
	t := c.t
	host := c.newHost("paris")
	ln, err := host.Listen("tcp", ":9000")
	check(t, err)
	b := &bucket{t: t, backend: s3mem.New(), upload: &livekit.S3Upload{
		AccessKey: "key", Secret: "secret", Region: "eu", Endpoint: fmt.Sprintf("http://%s:9000", host.IP()), Bucket: "meetings", ForcePathStyle: true,
	}}
	check(t, b.backend.CreateBucket("meetings"))
	server, done := &http.Server{Handler: gofakes3.New(b.backend).Server()}, make(chan struct{})
	go func() {
		defer close(done)
		_ = server.Serve(ln)
	}()
	t.Cleanup(func() { _ = server.Close(); <-done })
	return b
}

// output returns a file output for the given path in the bucket.
func (b *bucket) output(path string) *livekit.EncodedFileOutput {
	return &livekit.EncodedFileOutput{Filepath: path, Output: &livekit.EncodedFileOutput_S3{S3: b.upload}}
}

// keys returns the keys of all objects in the bucket.
func (b *bucket) keys() (out []string) {
	list, err := b.backend.ListBucket("meetings", &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
	check(b.t, err)
	for _, o := range list.Contents {
		out = append(out, o.Key)
	}
	return out
}

// save writes an object to a file.
func (b *bucket) save(key, path string) {
	b.t.Helper()
	o, err := b.backend.GetObject("meetings", key, nil)
	check(b.t, err)
	defer o.Contents.Close()
	data, err := io.ReadAll(o.Contents)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	check(b.t, err)
}

// The bucket holds the chunks of a recording while it is in progress, and only the file and its manifest afterwards.
func TestRecordToS3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 94, 20*time.Millisecond, "paris", "lyon")
		b := c.bucket()
		ann := c.Join("paris", "standup", "ann")
		ann.PublishAudio(20)
		api := c.recorder("lyon")
		id := api.record(b.output("recordings/1.ogg"))
		time.Sleep(13 * time.Second)
		if keys := b.keys(); len(keys) != 4 { // three chunks and a marker
			t.Errorf("after 13 s: %v", keys)
		}
		api.finish(1, id)
		if keys := b.keys(); len(keys) != 2 || keys[0] != "recordings/1.ogg" || keys[1] != "recordings/"+id+".json" {
			t.Errorf("in the end: %v", keys)
		}
		b.save("recordings/1.ogg", filepath.Join(t.TempDir(), "1.ogg"))
	})
}
