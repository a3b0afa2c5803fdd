package record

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

// Node is what recordings need of their node. Errors are gRPC status errors.
type Node interface {
	Self() string
	// Room returns the record of a room, nil if it does not exist.
	Room(name string) *meshpb.Room
	// Epoch returns the highest room epoch in this node's Raft state. A room with a higher one has not replicated here yet.
	Epoch() uint64
	// Enter opens a room on this node, if it is not open, and lets a recorder take part.
	Enter(record *meshpb.Room, rec room.Recorder) (leave func(), err error)
	// Begin has a node begin a recording, which may be this node.
	Begin(ctx context.Context, node string, info *livekit.EgressInfo) (*livekit.EgressInfo, error)
	// Linked reports whether a link reaches a node.
	Linked(node string) bool
	// Peers lists the nodes that a link reaches.
	Peers() []string
	// Event reports an event. It must not block.
	Event(e *livekit.WebhookEvent)
	Now() time.Time
}

// Config configures a Service. All fields but Longest are needed.
type Config struct {
	Node   Node
	Shared *shared.Store
	// Dir is where recordings are kept that do not go to S3.
	Dir string
	// Dial opens connections to S3.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Webhooks returns an error if the webhooks of a request cannot get its events.
	Webhooks func(info *livekit.EgressInfo) error
	// Longest is how long a recording may last; 0 means any time.
	Longest time.Duration
	Log     *slog.Logger
}

// Service records on one node. Its methods may be called from any goroutine.
type Service struct {
	cfg    Config
	life   context.Context // ends when Close gives up what is unfinished
	cancel context.CancelFunc
	// watching ends when Close begins.
	watching context.Context
	unwatch  context.CancelFunc
	wg       sync.WaitGroup
	// converting has an element for each conversion that runs.
	converting chan struct{}

	mu     sync.Mutex      // guards all below
	jobs   map[string]*job // by egress id
	closed bool
	parts  map[string]bool // files of this node that salvage works on, or has given up, by the name of their pieces
}

// Keys of the shared entries.
const (
	records = "egress/"
	orders  = "egress.order/"
	files   = "egress.file/" // by egress id and node: what a node finished after another had continued
	left    = "egress.left/" // recordings that have ended, with pieces that are left

	// keptActive is how long a recording can go on, and keptEnded how long it is listed after its end,
	// as LiveKit's server does.
	keptActive = 30 * 24 * time.Hour
	keptEnded  = 24 * time.Hour
)

// New returns a Service.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, jobs: make(map[string]*job), parts: make(map[string]bool), converting: make(chan struct{}, maxConversions)}
	s.life, s.cancel = context.WithCancel(context.Background())
	s.watching, s.unwatch = context.WithCancel(s.life)
	if err := os.RemoveAll(s.temp()); err != nil { // of a process that has failed
		cfg.Log.Warn("temporary files of recordings", "err", err)
	}
	cfg.Shared.Watch(orders, s.obey)
	cfg.Shared.Watch(records, s.superseded)
	s.wg.Go(func() { s.watch(s.watching) })
	s.wg.Go(func() { s.salvage(s.watching) })
	s.wg.Go(func() { s.purge(s.watching) })
	return s
}

// closeWithin is how long Close waits for files to be written.
const closeWithin = 20 * time.Second

// Leave begins to hand what this node records to others. It is to be called while the rooms are open.
func (s *Service) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.unwatch()
	for _, j := range s.jobs {
		j.end(reasonShutdown)
	}
}

// Close ends what this node records.
func (s *Service) Close() {
	s.Leave()
	stop := time.AfterFunc(closeWithin, s.cancel)
	s.wg.Wait()
	stop.Stop()
	s.cancel()
}

var errClosed = errors.New("record: this node is shutting down")

// add runs a job until it has ended.
func (s *Service) add(j *job) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	s.jobs[j.info.EgressId] = j
	s.wg.Go(func() {
		j.run(s.life)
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

// temp is where files are put together. Nodes may share Dir.
func (s *Service) temp() string { return filepath.Join(s.cfg.Dir, ".temporary", s.cfg.Node.Self()) }

// get returns what the cluster knows of a recording, nil if it knows none.
func (s *Service) get(id string) (*meshpb.Recording, *livekit.EgressInfo) {
	b, ok := s.cfg.Shared.Get(records + id)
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
		s.cfg.Log.Warn("bad record of a recording", "err", err)
		return nil, nil
	}
	for i, f := range info.FileResults {
		if f.Filename != "" {
			continue
		}
		for _, late := range s.cfg.Shared.List(files + info.EgressId + "/") {
			if l := new(livekit.FileInfo); proto.Unmarshal(late.Value, l) == nil && l.StartedAt == f.StartedAt {
				info.FileResults[i] = l
			}
		}
	}
	return r, info
}

// put tells the cluster of a recording.
func (s *Service) put(r *meshpb.Recording, info *livekit.EgressInfo) error {
	life := keptActive
	if ended(info) {
		life = keptEnded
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
	return s.cfg.Shared.Put(records+info.EgressId, b, life)
}

func ended(info *livekit.EgressInfo) bool { return info.Status >= livekit.EgressStatus_EGRESS_COMPLETE }
