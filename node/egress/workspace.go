package egress

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/blob"
	"maille/node/egress/compose"
	"maille/node/egress/plan"
	"maille/node/egress/storage"
	"maille/node/limits/destination"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// workspace is what this node has for making files: its directories, its default bucket and its ffmpeg.
type workspace struct {
	*env
	// dir is the directory for recordings that are not uploaded to S3.
	dir string
	// defaultBucket is nil unless record.s3 is set.
	defaultBucket *storage.Default
	// chunks holds the chunks that go to no bucket.
	chunks          *blob.Space
	archive         Archive
	resumes         func(*livekit.EgressInfo) bool  // may be nil
	continues       func(*livekit.EgressInfo) bool  // may be nil
	pause           func(room string) time.Duration // may be nil
	skipComposition bool
	checkSpace      func(dir string) error
	// converting is a semaphore that limits concurrent conversions.
	converting chan struct{}
}

func newWorkspace(e *env) (*workspace, error) {
	bucket, err := storage.NewDefault(e.deps.Config.Record.S3, destination.InUnit(e.unit, e.deps.Net.DialContext), e.log)
	if err != nil {
		return nil, err
	}
	w := &workspace{
		env: e, dir: storage.DefaultDir(e.deps.Config), defaultBucket: bucket, checkSpace: storage.CheckSpace,
		converting: make(chan struct{}, maxConversions),
	}
	if err := os.RemoveAll(w.temp()); err != nil { // left behind by a crashed process
		w.log.Warn("failed to remove temporary recording files", "err", err)
	}
	return w, nil
}

// temp returns the directory in which files are assembled. It is specific to this node, because nodes may share dir.
func (w *workspace) temp() string { return filepath.Join(w.dir, ".temporary", w.cluster.Self()) }

// plan parses a request for a job on this node. If the node has a default bucket, outputs without storage get an empty
// S3 destination, which stands for that bucket. The request itself is not changed, because it is replicated.
func (w *workspace) plan(info *livekit.EgressInfo) (*plan.Plan, error) {
	p, err := plan.Parse(info)
	if err != nil {
		return nil, err
	}
	if scope := w.deps.Config.Current().Scopes.OfRoom(info.RoomName); scope != nil {
		p.Subdirectory = scope.Name
	}
	if w.defaultBucket == nil {
		return p, nil
	}
	unnamed := new(livekit.S3Upload)
	for i := range p.Live.Segments {
		p.Live.Segments[i].S3 = cmp.Or(p.Live.Segments[i].S3, unnamed)
	}
	for i := range p.Live.Images {
		p.Live.Images[i].S3 = cmp.Or(p.Live.Images[i].S3, unnamed)
	}
	if p.File {
		p.S3 = cmp.Or(p.S3, unnamed)
	}
	if w.defaultBucket.Covers(p.S3) {
		p.DefaultStorage = w.defaultBucket.URL()
	}
	return p, nil
}

// bucket returns the S3 destination for the named chunks and for the file that is built from them.
func (w *workspace) bucket(p *plan.Plan, chunks string, file int, unit *fault.Unit, onWait func(error)) storage.Bucket {
	dir, _, _ := strings.Cut(strings.TrimLeft(p.Path, "/"), "{") // placeholders are only expanded at the end
	out := storage.Bucket{To: p.S3, Dir: path.Dir(dir), ID: chunks, Dial: w.deps.Net.DialContext, Resolve: net.DefaultResolver.LookupHost, Unit: unit, OnWait: onWait, Leave: w.watching.Done()}
	out.Destinations, out.Proxy = w.deps.Destinations, http.ProxyFromEnvironment
	out.Default, out.Subdirectory = w.defaultBucket, p.Subdirectory
	if file > 0 {
		out.Suffix = fmt.Sprintf("-%d", file+1)
	}
	return out
}

// checkCapable returns an error if this node lacks something that the recording needs.
func (w *workspace) checkCapable(p *plan.Plan) error {
	if p.WantsFFmpeg() && !w.skipComposition {
		switch err := checkFFmpeg(p.FFmpegOutputs(compose.KeepNone)); {
		case err == nil:
		case p.NeedsFFmpeg():
			return status.Error(codes.FailedPrecondition, err.Error())
		default:
			w.log.Warn("recording will keep the published codecs, which few players support in MP4, and ignore its encoding options", "err", err)
		}
	}
	return dirError(os.MkdirAll(w.temp(), 0o750))
}

func checkFFmpeg(o compose.Outputs) error { return o.Check(context.Background()) }

func dirError(err error) error {
	if err == nil {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "cannot write recordings on this node: %v; set record.dir to a writable directory", err)
}
