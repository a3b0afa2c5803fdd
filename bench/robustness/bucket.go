package robustness

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/bench/robustness/schedule"
	"maille/node/config"
)

const bucketHost = "bucket"

var bucketConfig = config.S3{
	Endpoint: "http://10.2.0.2:9000", Bucket: "meetings", Region: "eu", ForcePathStyle: true,
	AccessKey: "key", Secret: "secret",
}

// bucket is an S3 server with one bucket. Partitions between nodes do not affect it.
type bucket struct {
	run     *recordingRun
	objects gofakes3.Backend
	server  http.Handler
}

func (r *recordingRun) startBucket() {
	b := &bucket{run: r, objects: s3mem.New()}
	check(b.objects.CreateBucket(bucketConfig.Bucket))
	b.server, r.bucket = gofakes3.New(b.objects).Server(), b
	r.serve(r.net.Host(bucketHost, schedule.Regions[0], "10.2.0.2"), ":9000", b)
}

// ServeHTTP carries out a request once it has arrived in full, even if its client has since given up.
func (b *bucket) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return
	}
	req.Body = io.NopCloser(bytes.NewReader(body))
	key := strings.TrimPrefix(req.URL.Path, "/"+bucketConfig.Bucket+"/")
	node := b.run.nodeAt(req.RemoteAddr)
	writes := req.Method != http.MethodGet && req.Method != http.MethodHead
	condition := req.Header.Get("If-Match") + req.Header.Get("If-None-Match")
	if writes && condition != "" {
		switch b.run.Setting(schedule.Storage).Arg {
		case schedule.Ignores:
			req.Header.Del("If-Match")
			req.Header.Del("If-None-Match")
		case schedule.Refuses:
			w.WriteHeader(http.StatusNotImplemented)
			_, _ = io.WriteString(w, "<Error><Code>NotImplemented</Code></Error>") // the node retries if this fails
			return
		}
	}
	if req.Method == http.MethodPut && (isFinished(key) || isTranscript("/"+key)) {
		time.Sleep(b.run.interruptUpload(node))
	}
	response := httptest.NewRecorder()
	b.server.ServeHTTP(response, req)
	if writes {
		b.run.logf("bucket: %s %s %s %s: %d", node, req.Method, key, condition, response.Code)
		if content, ok := b.read(key); ok && req.Method != http.MethodDelete && response.Code == http.StatusOK {
			b.run.stored.add(path.Join(bucketHost, key), content)
		}
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the node retries if this fails
}

func (b *bucket) read(key string) (content []byte, ok bool) {
	object, err := b.objects.GetObject(bucketConfig.Bucket, key, nil)
	if err != nil {
		return nil, false
	}
	defer object.Contents.Close()
	return must(io.ReadAll(object.Contents)), true
}

// paths returns the path of every object, which starts with bucketHost.
func (b *bucket) paths() (all []string) {
	list := must(b.objects.ListBucket(bucketConfig.Bucket, new(gofakes3.Prefix), gofakes3.ListBucketPage{}))
	for _, object := range list.Contents {
		all = append(all, path.Join(bucketHost, object.Key))
	}
	return all
}
