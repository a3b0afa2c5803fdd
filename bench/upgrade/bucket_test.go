package upgrade

import (
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/proto/livekit"
)

const bucketName = "meetings"

// bucket is a fake S3 server with one bucket.
type bucket struct {
	t       *testing.T
	backend gofakes3.Backend
	upload  *livekit.S3Upload
}

func newBucket(t *testing.T) *bucket {
	backend := s3mem.New()
	must(t, backend.CreateBucket(bucketName))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	return &bucket{t: t, backend: backend, upload: &livekit.S3Upload{
		AccessKey: "key", Secret: "secret", Region: "eu",
		Endpoint: server.URL, Bucket: bucketName, ForcePathStyle: true,
	}}
}

// download copies an object to a file, and returns its path.
func (b *bucket) download(key string) string {
	object, err := b.backend.GetObject(bucketName, key, nil)
	must(b.t, err)
	defer object.Contents.Close()
	content, err := io.ReadAll(object.Contents)
	must(b.t, err)
	file := filepath.Join(b.t.TempDir(), path.Base(key))
	must(b.t, os.WriteFile(file, content, 0o600))
	return file
}

// checkNoChunks returns an error if the bucket still has a chunk. Names that start with a dot are not chunks.
func (b *bucket) checkNoChunks() error {
	list, err := b.backend.ListBucket(bucketName, new(gofakes3.Prefix), gofakes3.ListBucketPage{})
	if err != nil {
		return err
	}
	for _, o := range list.Contents {
		if strings.Contains(o.Key, ".unfinished/") && !strings.HasPrefix(path.Base(o.Key), ".") {
			return fmt.Errorf("the bucket still has %s", o.Key)
		}
	}
	return nil
}
