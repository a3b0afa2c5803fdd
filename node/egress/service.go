package egress

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room"
	"maille/node/shared"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Node is the interface that the service needs from its node. Errors are gRPC status errors.
type Node interface {
	Self() string
	// Room returns the state of a room, or nil if the room does not exist.
	Room(name string) *meshpb.Room
	// Epoch returns the highest room epoch in this node's Raft state. A room with a higher epoch has not been
	// replicated to this node yet.
	Epoch() uint64
	// Enter opens the room on this node if necessary and adds a recorder to it as a participant.
	Enter(record *meshpb.Room, rec room.Recorder) (leave func(), err error)
	// Begin asks the given node, which may be this one, to start a recording.
	Begin(ctx context.Context, node string, info *livekit.EgressInfo) (*livekit.EgressInfo, error)
	// Linked reports whether this node has a link to the given node.
	Linked(node string) bool
	// Peers returns the nodes that this node has a link to.
	Peers() []string
	// Event emits a webhook event. It must not block.
	Event(e *livekit.WebhookEvent)
	Now() time.Time
}

// Config configures a Service. All fields except Longest are required.
type Config struct {
	Node   Node
	Shared *shared.Store
	// Dir is the directory for recordings that are not uploaded to S3.
	Dir string
	// Dial opens connections to S3.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Webhooks validates the webhooks that are listed in a request.
	Webhooks func(info *livekit.EgressInfo) error
	// Longest is the maximum duration of a recording; 0 means no limit.
	Longest time.Duration
	Log     *slog.Logger
}

// Service runs the recordings of one node. It is safe for concurrent use.
type Service struct {
	cfg    Config
	ctx    context.Context // canceled when Close abandons unfinished work
	cancel context.CancelFunc
	// watching is canceled as soon as shutdown starts.
	watching context.Context
	unwatch  context.CancelFunc
	wg       sync.WaitGroup
	// converting is a semaphore that limits concurrent conversions.
	converting chan struct{}

	mu        sync.Mutex      // guards the fields below
	jobs      map[string]*job // by egress id
	closed    bool
	salvaging map[string]bool // chunk names that salvage is processing or has given up on
}

// Key prefixes in the shared store.
const (
	recordingPrefix = "egress/"
	commandPrefix   = "egress.order/"
	filePrefix      = "egress.file/" // files finished after a takeover, by egress ID and node
	leftoverPrefix  = "egress.left/" // ended recordings with leftover chunks

	// activeTTL is the maximum lifetime of an active recording. endedTTL is how long a recording is still listed after
	// it ends, as in LiveKit's server.
	activeTTL = 30 * 24 * time.Hour
	endedTTL  = 24 * time.Hour
)

// New returns a Service.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, jobs: make(map[string]*job), salvaging: make(map[string]bool), converting: make(chan struct{}, maxConversions)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.watching, s.unwatch = context.WithCancel(s.ctx)
	if err := os.RemoveAll(s.temp()); err != nil { // left behind by a crashed process
		cfg.Log.Warn("failed to remove temporary recording files", "err", err)
	}
	cfg.Shared.Watch(commandPrefix, s.onCommand)
	cfg.Shared.Watch(recordingPrefix, s.onRecordingChanged)
	s.wg.Go(func() { s.watch(s.watching) })
	s.wg.Go(func() { s.salvage(s.watching) })
	s.wg.Go(func() { s.purge(s.watching) })
	return s
}

// closeTimeout is how long Close waits for files to be written.
const closeTimeout = 20 * time.Second

// Leave starts handing this node's recordings over to other nodes. It must be called while the rooms are still open.
func (s *Service) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.unwatch()
	for _, j := range s.jobs {
		j.end(reasonShutdown)
	}
}

// Close stops all recordings on this node.
func (s *Service) Close() {
	s.Leave()
	stop := time.AfterFunc(closeTimeout, s.cancel)
	s.wg.Wait()
	stop.Stop()
	s.cancel()
}

var errClosed = errors.New("record: this node is shutting down")

// add registers a job and runs it in the background until it ends.
func (s *Service) add(j *job) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	s.jobs[j.info.EgressId] = j
	s.wg.Go(func() {
		j.run(s.ctx)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.jobs, j.info.EgressId)
	})
	return nil
}

func (s *Service) job(id string) *job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.jobs[id]
}

// temp returns the directory in which files are assembled. It is specific to this node, because nodes may share Dir.
func (s *Service) temp() string { return filepath.Join(s.cfg.Dir, ".temporary", s.cfg.Node.Self()) }

// get returns a recording from the shared store, or nil if it is unknown.
func (s *Service) get(id string) (*meshpb.Recording, *livekit.EgressInfo) {
	b, ok := s.cfg.Shared.Get(recordingPrefix + id)
	if !ok {
		return nil, nil
	}
	return s.decode(b)
}

func (s *Service) decode(b []byte) (*meshpb.Recording, *livekit.EgressInfo) {
	r, info := new(meshpb.Recording), new(livekit.EgressInfo)
	err := proto.Unmarshal(b, r)
	if err == nil {
		err = proto.Unmarshal(r.Info, info)
	}
	if err != nil {
		s.cfg.Log.Warn("cannot decode recording state", "err", err)
		return nil, nil
	}
	for i, f := range info.FileResults {
		if f.Filename != "" {
			continue
		}
		for _, late := range s.cfg.Shared.List(filePrefix + info.EgressId + "/") {
			if l := new(livekit.FileInfo); proto.Unmarshal(late.Value, l) == nil && l.StartedAt == f.StartedAt {
				info.FileResults[i] = l
			}
		}
	}
	return r, info
}

// put writes a recording to the shared store.
func (s *Service) put(r *meshpb.Recording, info *livekit.EgressInfo) error {
	ttl := activeTTL
	if ended(info) {
		ttl = endedTTL
		info = redacted(info)
	}
	var err error
	if r.Info, err = proto.Marshal(info); err != nil {
		return err
	}
	r.BeatNs = s.cfg.Node.Now().UnixNano()
	b, err := proto.Marshal(r)
	if err != nil {
		return err
	}
	return s.cfg.Shared.Put(recordingPrefix+info.EgressId, b, ttl)
}

func ended(info *livekit.EgressInfo) bool { return info.Status >= livekit.EgressStatus_EGRESS_COMPLETE }
