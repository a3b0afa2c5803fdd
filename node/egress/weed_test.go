package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"maille/node/feature"
	"maille/proto/livekit"
)

// weed runs SeaweedFS, a real S3 server, behind a proxy that can kill it when a given request arrives.
type weed struct {
	t     *testing.T
	dir   string
	ip    string
	port  int // of the S3 API; the master, the volume server and the filer use the next three
	proxy *httptest.Server
	admin *minio.Client
	// configure, if not nil, changes the dependencies of the nodes that mesh starts.
	configure func(name string, d *feature.Deps)

	mu     sync.Mutex // guards the fields below
	cmd    *exec.Cmd  // nil while the server is stopped
	killAt func(r *http.Request) bool
	killed chan struct{}
	// before, if not nil, is called with each request, and can delay it.
	before func(r *http.Request)
}

// identities defines one access key with full access and one that is write-only, and a KMS that creates its keys.
const identities = `{"identities": [
	{"name": "all", "credentials": [{"accessKey": "all", "secretKey": "secret"}], "actions": ["Admin", "Read", "Write", "List", "Tagging"]},
	{"name": "writer", "credentials": [{"accessKey": "writer", "secretKey": "secret"}], "actions": ["Write"]}
], "kms": {"default_provider": "local", "providers": {"local": {"type": "local", "enableOnDemandCreate": true}}}}`

// weedsStarted gives each server its own ports, because the tests mostly wait for them, and run in parallel.
var weedsStarted atomic.Int32

// startWeed starts a server with an empty bucket.
func startWeed(t *testing.T) *weed {
	program := os.Getenv("WEED")
	if program == "" {
		t.Skip("needs a real S3 server: install SeaweedFS and set WEED to its binary, such as /usr/bin/weed")
	}
	const ip = "127.0.3.1" // the ports are free on this address
	s := &weed{t: t, dir: t.TempDir(), ip: ip, port: 8400 + 4*int(weedsStarted.Add(1))}
	address := net.JoinHostPort(ip, strconv.Itoa(s.port))
	if err := os.WriteFile(filepath.Join(s.dir, "s3.json"), []byte(identities), 0o600); err != nil {
		t.Fatal(err)
	}
	to := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: address})
		r.Out.Host = r.In.Host // the Host header is signed
	}, ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }}
	s.proxy = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		now, before := s.killAt != nil && s.killAt(r), s.before
		if now {
			s.killAt = nil
		}
		s.mu.Unlock()
		if now {
			s.stop()
			close(s.killed)
		}
		if before != nil {
			before(r)
		}
		to.ServeHTTP(w, r)
	}))
	t.Cleanup(s.proxy.Close)
	var err error
	if s.admin, err = minio.New(address, &minio.Options{Creds: credentials.NewStaticV4("all", "secret", ""), Region: "eu"}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.stop)
	s.start()
	s.make("meetings", minio.MakeBucketOptions{})
	return s
}

func (s *weed) start() {
	s.mu.Lock()
	s.cmd = exec.Command(os.Getenv("WEED"), "server", "-dir=.", "-ip="+s.ip, "-ip.bind="+s.ip, "-master.volumeSizeLimitMB=64", "-volume.max=30",
		"-s3", "-s3.config=s3.json", "-s3.domainName=s3.test", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock")
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		s.cmd.Args = append(s.cmd.Args, fmt.Sprintf("-%s.port=%d", part, s.port+i))
	}
	s.cmd.Dir = s.dir
	if os.Getenv("SCENARIO_LOG") != "" {
		s.cmd.Stderr = os.Stderr
	}
	err := s.cmd.Start()
	s.mu.Unlock()
	if err != nil {
		s.t.Fatal(err)
	}
	until(s.t, "the S3 server answers", func() bool {
		_, err := s.admin.ListBuckets(s.t.Context())
		return err == nil
	})
}

// stop kills the server.
func (s *weed) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cmd != nil {
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait()
		s.cmd = nil
	}
}

func (s *weed) make(bucket string, o minio.MakeBucketOptions) {
	until(s.t, "a bucket", func() bool {
		err := s.admin.MakeBucket(s.t.Context(), bucket, o)
		return err == nil || minio.ToErrorResponse(err).Code == "BucketAlreadyOwnedByYou"
	})
}

// until waits for a condition. The timeout is generous to allow for busy machines.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within 3 minutes: %s", what)
		}
	}
}

// objects returns the sizes of the files in a bucket, and any leftover chunks and incomplete uploads.
func (s *weed) objects(bucket string) (files map[string]int64, left []string) {
	files = make(map[string]int64)
	for o := range s.admin.ListObjectsIter(s.t.Context(), bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		switch {
		case o.Err != nil:
			s.t.Fatal(o.Err)
		case strings.Contains(o.Key, ".unfinished/EG_"):
			left = append(left, o.Key)
		case !strings.Contains(o.Key, ".unfinished/"):
			files[o.Key] = o.Size
		}
	}
	for u := range s.admin.ListIncompleteUploads(s.t.Context(), bucket, "", true) {
		if u.Err != nil {
			s.t.Fatal(u.Err)
		}
		left = append(left, "upload of "+u.Key)
	}
	return files, left
}

// cuttableDialer opens a node's connections until cut is called.
type cuttableDialer struct {
	mu    sync.Mutex // guards the fields below
	conns []net.Conn
	isCut bool
}

func (w *cuttableDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && w.isCut {
		err = errors.Join(errors.New("this node has failed"), c.Close())
	}
	w.conns = append(w.conns, c)
	return c, err
}

func (w *cuttableDialer) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isCut = true
	for _, c := range w.conns {
		if c != nil {
			_ = c.Close()
		}
	}
}

// mesh starts nodes that use the server.
func (s *weed) mesh(names ...string) *mesh {
	m := &mesh{t: s.t, dir: s.t.TempDir(), configure: s.configure, upload: &livekit.S3Upload{
		Endpoint: s.proxy.URL, Bucket: "meetings", AccessKey: "all", Secret: "secret", Region: "eu", ForcePathStyle: true,
	}, connect: func(string) (dialFunc, func()) {
		w := new(cuttableDialer)
		return w.dial, w.cut
	}}
	m.open(names...)
	s.t.Cleanup(m.close)
	return m
}
