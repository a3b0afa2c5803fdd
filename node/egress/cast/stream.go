package cast

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	"maille/relay/backoff"
)

const (
	// queueSize is how many units are buffered for a slow server: 10 s of video and audio.
	queueSize = 800
	// giveUpTimeout is how long a stream may go without the server accepting any data before it fails.
	giveUpTimeout = 2 * time.Minute
	// openTimeout is how long a server may take to accept a stream, and writeTimeout how long it may take to accept a
	// unit.
	openTimeout, writeTimeout = 10 * time.Second, 10 * time.Second
)

var reconnectBackoff = backoff.Exponential{Initial: time.Second, Max: 15 * time.Second}

// stream sends the program to one server. Each stream runs in its own goroutine.
type stream struct {
	url      string
	cfg      Config
	units    chan unit
	lost     atomic.Bool   // units were dropped
	started  chan struct{} // closed when the first unit arrives
	first    sync.Once
	ended    chan struct{}
	once     sync.Once
	done     chan struct{}
	onChange func()

	mu   sync.Mutex // guards info
	info *livekit.StreamInfo
}

// sink is a connection that units are written to. The first unit is always a keyframe.
type sink interface {
	write(u unit) error
	close()
}

func newStream(ctx context.Context, url string, cfg Config, onChange func()) *stream {
	s := &stream{
		url: url, cfg: cfg, units: make(chan unit, queueSize), started: make(chan struct{}), ended: make(chan struct{}), done: make(chan struct{}), onChange: onChange,
		info: &livekit.StreamInfo{Url: Redact(url)},
	}
	go s.run(ctx)
	return s
}

// send queues a unit. It never blocks.
func (s *stream) send(u unit) {
	s.first.Do(func() { close(s.started) })
	select {
	case s.units <- u:
	default:
		s.lost.Store(true)
	}
}

// end stops the stream once the queued units have been sent.
func (s *stream) end() { s.once.Do(func() { close(s.ended) }) }

func (s *stream) stopped() bool {
	select {
	case <-s.ended:
		return true
	case <-s.done:
		return true
	default:
		return false
	}
}

func (s *stream) describe() *livekit.StreamInfo {
	s.mu.Lock()
	defer s.mu.Unlock()
	return proto.CloneOf(s.info)
}

// update modifies the stream's info and signals the change.
func (s *stream) update(change func(i *livekit.StreamInfo)) {
	s.mu.Lock()
	change(s.info)
	s.mu.Unlock()
	s.onChange()
}

func (s *stream) run(ctx context.Context) {
	defer close(s.done)
	select { // wait for media: servers drop clients that send none
	case <-s.started:
	case <-s.ended:
		s.finish(livekit.StreamInfo_FINISHED)
		return
	case <-ctx.Done():
	}
	lastSent := time.Now()
	for failures := 0; ; failures++ {
		to, err := s.open(ctx, failures > 0)
		if err == nil {
			s.update(func(i *livekit.StreamInfo) {
				if i.Error = ""; i.StartedAt == 0 {
					i.StartedAt = time.Now().UnixNano()
				}
			})
			var sent bool
			sent, err = s.feed(ctx, to)
			if to.close(); sent {
				lastSent, failures = time.Now(), 0
			}
		}
		if err == nil || ctx.Err() != nil {
			s.finish(livekit.StreamInfo_FINISHED)
			return
		}
		s.cfg.Log.Info("failed to stream to server", "url", Redact(s.url), "err", err)
		s.update(func(i *livekit.StreamInfo) {
			i.Error, i.LastRetryAt, i.Retries = err.Error(), time.Now().UnixNano(), i.Retries+1
		})
		if time.Since(lastSent) > giveUpTimeout {
			s.finish(livekit.StreamInfo_FAILED)
			return
		}
		select {
		case <-time.After(reconnectBackoff.Delay(failures)):
		case <-s.ended:
			s.finish(livekit.StreamInfo_FAILED)
			return
		case <-ctx.Done():
		}
	}
}

func (s *stream) finish(status livekit.StreamInfo_Status) {
	s.update(func(i *livekit.StreamInfo) {
		if i.Status, i.EndedAt = status, time.Now().UnixNano(); i.StartedAt > 0 {
			i.Duration = i.EndedAt - i.StartedAt
		}
	})
}

// open connects to the server. A reconnect attempt is abandoned when the stream ends.
func (s *stream) open(ctx context.Context, isRetry bool) (sink, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	if isRetry {
		go func() {
			select {
			case <-s.ended:
				cancel()
			case <-ctx.Done():
			}
		}()
	}
	u, err := parse(s.url)
	if err != nil {
		return nil, err
	}
	switch u.Scheme {
	case "srt":
		return openSRT(ctx, u, s.cfg)
	case "ws", "wss":
		return openSocket(ctx, u, s.cfg)
	}
	return openRTMP(ctx, u, s.cfg)
}

// feed sends units until the stream ends or a write fails. It reports whether the server accepted any. Each connection
// starts with a keyframe at time 0.
func (s *stream) feed(ctx context.Context, to sink) (sent bool, err error) {
	var synced bool
	var first time.Duration
	for {
		var u unit
		select {
		case u = <-s.units:
		default:
			select {
			case u = <-s.units:
			case <-s.ended:
				return sent, nil
			case <-ctx.Done():
				return sent, nil
			}
		}
		if s.lost.Swap(false) {
			synced = false
		}
		if !synced && (!u.key || u.video != s.cfg.Video) {
			continue
		}
		if !synced && !sent {
			first = u.at
		}
		synced = true
		u.at -= first
		if err := to.write(u); err != nil {
			return sent, err
		}
		sent = true
	}
}
