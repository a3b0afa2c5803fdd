package ingress

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/feature"
	"maille/node/ingress/feed"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/leaky"
)

// An encoder may connect connectRate times a second to one node, in bursts of up to connectBurst. Each stream costs
// four writes to the store. OBS retries every 2 s.
const (
	connectRate  = 1
	connectBurst = 10
)

// Service serves the Ingress API, and runs the streams that this node receives.
type Service struct {
	deps      feature.Deps
	self      string
	env       feed.Env
	checkURL  func(context.Context, feed.Env, string) error
	ingresses *store.Table[*meshpb.Ingress]       // by ingress ID
	streams   *store.Table[*meshpb.IngressStream] // by streamID
	connects  leaky.Keyed                         // by ingress ID
	listeners []*feed.Listener

	ctx    context.Context // canceled by Leave
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup // counts the streams and reconcile

	// writing orders the writes to streams and their webhooks. It is acquired before mu. It is separate because a write
	// calls the watchers, which need mu.
	writing sync.Mutex

	mu       sync.Mutex         // guards the fields below
	running  map[string]*stream // the newest stream of each ingress on this node
	started  bool
	draining bool
}

var _ interface {
	feature.Feature
	feature.Starter
	feature.Drainer
	feature.Leaver
} = (*Service)(nil)

// New registers the service and opens the configured ports.
func New(d feature.Deps) (*Service, error) {
	s := &Service{
		deps: d, self: d.Cluster.Self(), checkURL: feed.CheckURL, running: make(map[string]*stream),
		env: feed.Env{
			Net: d.Net, Log: d.Log, Faults: d.Faults, Refused: d.Refused, Encoders: d.Encoders, Overload: d.Overload, Destinations: d.Destinations,
		},
		connects: leaky.Keyed{Rate: connectRate, Burst: connectBurst, MaxKeys: maxIngresses},
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.openTables()
	s.register()
	d.Metrics(NewMetrics(s.Stats))
	if err := s.listen(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Service) listen() error {
	c := s.deps.Config
	for _, p := range []struct {
		protocol protocol
		port     int
		listen   func(feed.Env, string, func(context.Context, *feed.Offer)) (*feed.Listener, error)
	}{{viaRTMP, c.Ingress.RTMP, feed.ListenRTMP}, {viaSRT, c.Ingress.SRT, feed.ListenSRT}} {
		if p.port == 0 {
			continue
		}
		l, err := p.listen(s.env, c.BindAddr(p.port), func(_ context.Context, o *feed.Offer) {
			s.serveEncoder(p.protocol, o.Key, o.Remote.Addr(), o.Accept)
		})
		if err != nil {
			return fmt.Errorf("ingress.%s_port: %w", p.protocol, err)
		}
		s.listeners = append(s.listeners, l)
	}
	return nil
}

// Start starts accepting streams.
func (s *Service) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
	s.deps.Faults.Loop(s.ctx, &s.wg, "ingress streams", s.reconcile)
}

// Drain disconnects the encoders, so that they reconnect through another node. URL inputs cannot move, so Drain waits
// until they end, limit expires or ctx is done.
func (s *Service) Drain(ctx context.Context, limit time.Duration) {
	s.mu.Lock()
	s.draining = true
	all := slices.Collect(maps.Values(s.running))
	s.mu.Unlock()
	for _, st := range all {
		if st.protocol != viaURL {
			st.stop(errStopped)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, st := range all {
		select {
		case <-st.done:
		case <-ctx.Done():
		}
	}
}

// Undrain resumes accepting streams.
func (s *Service) Undrain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.draining = false
}

// Leave ends all streams while their rooms are still open. The API keeps working.
func (s *Service) Leave() {
	s.mu.Lock()
	s.cancel(errShutdown) // with mu held, so that no stream starts during the wait
	s.mu.Unlock()
	s.wg.Wait()
}

// Close ends all streams and closes the ports.
func (s *Service) Close() (err error) {
	s.Leave()
	for _, l := range s.listeners {
		err = errors.Join(err, l.Close())
	}
	return err
}

// Stats counts this node's streams by protocol.
func (s *Service) Stats() map[string]int {
	out := map[string]int{string(viaRTMP): 0, string(viaSRT): 0, string(viaWHIP): 0, string(viaURL): 0}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range s.running {
		out[string(st.protocol)]++
	}
	return out
}

// local returns the stream of an ingress on this node, or nil.
func (s *Service) local(id string) *stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running[id]
}

// protocol is how a stream reaches the node. The values are metric labels and must not change.
type protocol string

const (
	viaRTMP protocol = "rtmp"
	viaSRT  protocol = "srt"
	viaWHIP protocol = "whip"
	viaURL  protocol = "url"
)

// protocols gives the input type of the ingresses that accept each protocol, and LiveKit's prefix for the resource IDs
// of their streams. LiveKit has no input type for SRT encoders.
var protocols = map[protocol]struct {
	input  livekit.IngressInput
	prefix string
}{
	viaRTMP: {livekit.IngressInput_RTMP_INPUT, "RT_"},
	viaSRT:  {livekit.IngressInput_RTMP_INPUT, "RT_"},
	viaWHIP: {livekit.IngressInput_WHIP_INPUT, "WH_"},
	viaURL:  {livekit.IngressInput_URL_INPUT, "UR_"},
}
