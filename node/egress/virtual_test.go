package egress

import (
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/bench/sim"
	"maille/node/feature"
	"maille/proto/livekit"
)

// virtual is a mesh that runs in virtual time, with an S3 bucket on a host named "store".
type virtual struct {
	mesh
	network *sim.Network
	backend gofakes3.Backend
	store   http.Handler
	full    atomic.Bool // the bucket accepts chunks but rejects files
	busy    atomic.Bool // the bucket temporarily rejects chunks
}

// inMesh runs f on a virtual mesh of the named nodes.
func inMesh(t *testing.T, f func(m *virtual), names ...string) { inConfiguredMesh(t, nil, f, names...) }

// inConfiguredMesh is like inMesh, but lets configure change the dependencies of each node.
func inConfiguredMesh(t *testing.T, configure func(name string, d *feature.Deps), f func(m *virtual), names ...string) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := &virtual{network: sim.New(1), backend: s3mem.New()}
		defer m.network.Close()
		ln, err := m.network.Host("store", "eu", "10.0.0.1").Listen("tcp", ":9000")
		if err == nil {
			err = m.backend.CreateBucket("meetings")
		}
		if err != nil {
			t.Fatal(err)
		}
		m.store = gofakes3.New(m.backend).Server()
		server, done := &http.Server{Handler: m}, make(chan struct{})
		go func() {
			defer close(done)
			_ = server.Serve(ln)
		}()
		defer func() {
			_ = server.Close()
			<-done
		}()
		m.t, m.dir, m.configure, m.settle = t, dir, configure, synctest.Wait
		m.upload = &livekit.S3Upload{Endpoint: "http://10.0.0.1:9000", Bucket: "meetings", AccessKey: "key", Secret: "secret", Region: "eu"}
		m.connect = func(node string) (dialFunc, func()) {
			host := m.network.Host(node, "eu", "10.0.1."+string(rune('1'+len(m.all))))
			return host.DialContext, func() { m.network.Isolate(node) }
		}
		defer m.close()
		m.open(names...)
		f(m)
	})
}

// ServeHTTP implements http.Handler.
func (m *virtual) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	writes, chunk := r.Method != http.MethodGet, strings.Contains(r.URL.Path, ".unfinished/")
	switch {
	case strings.Contains(r.Header.Get("Authorization"), "{"):
		m.t.Errorf("%s %s has redacted credentials", r.Method, r.URL)
	case writes && !chunk && m.full.Load():
		http.Error(w, "<Error><Code>QuotaExceeded</Code></Error>", http.StatusForbidden)
	case writes && strings.HasSuffix(r.URL.Path, ".mkv") && m.busy.Load():
		http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
	default:
		m.store.ServeHTTP(w, r)
	}
}

// files lists the objects in the bucket, split into finished files and chunks. It omits manifests.
func (m *virtual) files() (finished, chunks []string) {
	list, err := m.backend.ListBucket("meetings", &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
	if err != nil {
		m.t.Fatal(err)
	}
	for _, o := range list.Contents {
		if strings.Contains(o.Key, ".unfinished/") {
			chunks = append(chunks, o.Key)
		} else if !strings.HasSuffix(o.Key, ".json") {
			finished = append(finished, o.Key)
		}
	}
	return finished, chunks
}

// save writes an object to a file.
func (m *virtual) save(key, path string) {
	m.t.Helper()
	o, err := m.backend.GetObject("meetings", key, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	defer o.Contents.Close()
	b, err := io.ReadAll(o.Contents)
	if err == nil {
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}
