package cast

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/destination"
	"maille/node/util/redact"
	"maille/proto/livekit"
	"maille/relay/backoff"
	"maille/relay/fault"
)

const (
	// queueSize is how many units are buffered for a slow server: 10 s of video and audio.
	queueSize = 800
	// giveUpTimeout is how long a stream may go without the server accepting any data before it fails.
	giveUpTimeout = 2 * time.Minute
	// takeoverTimeout replaces giveUpTimeout until a server first accepts a stream that this node has taken over. Most
	// servers refuse a stream key that is in use, as it is while the previous node is paused or cut off from its peers.
	takeoverTimeout = time.Hour
	// openTimeout is how long a server may take to accept a stream, and writeTimeout how long it may take to accept a
	// unit.
	openTimeout, writeTimeout = 10 * time.Second, 10 * time.Second
)

var reconnectBackoff = backoff.Exponential{Initial: time.Second, Max: 15 * time.Second}

// stream sends the program to one server. Each stream runs in its own goroutine, and a panic fails only that stream.
type stream struct {
	url      string
	cfg      Config // its Unit is the stream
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
		info: &livekit.StreamInfo{Url: redact.URL(url)},
	}
	ctx, cancel := context.WithCancel(ctx)
	s.cfg.Unit = cfg.Faults.Unit(fault.Stream, func(error) { cancel() }, "url", s.info.Url)
	s.cfg.Dial = cfg.Destinations.Guard(cfg.Dial)
	s.cfg.Unit.Go(nil, func() {
		defer close(s.done)
		defer cancel()
		var err error
		if _ = s.cfg.Unit.Do(func() { err = s.run(ctx) }); s.cfg.Unit.Failed() {
			err = fault.ErrPanic
		}
		s.finish(err)
	})
	return s
}

// send queues a unit. It never blocks.
func (s *stream) send(u unit) {
	if isClosed(s.done) {
		return
	}
	s.first.Do(func() { close(s.started) })
	select {
	case s.units <- u:
	default:
		s.lost.Store(true)
	}
}

// end stops the stream once the queued units have been sent.
func (s *stream) end() { s.once.Do(func() { close(s.ended) }) }

func (s *stream) stopped() bool { return isClosed(s.ended) || isClosed(s.done) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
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
	defer s.mu.Unlock()
	change(s.info)
	s.onChange()
}

// run streams until the stream ends, and reconnects after failures. It returns why the stream failed, or nil.
func (s *stream) run(ctx context.Context) error {
	select { // wait for media: servers drop clients that send none
	case <-s.started:
	case <-s.ended:
		return nil
	case <-ctx.Done():
		return nil
	}
	lastSent, patience := time.Now(), giveUpTimeout
	if s.cfg.TookOver && slices.Contains(s.cfg.Streams, s.url) {
		patience = takeoverTimeout
	}
	for failures := 0; ; failures++ {
		to, err := s.open(ctx, failures > 0)
		if err == nil {
			s.update(func(i *livekit.StreamInfo) {
				if i.Error = ""; i.StartedAt == 0 {
					i.StartedAt = time.Now().UnixNano()
				}
			})
			var sent bool
			if sent, err = s.feed(ctx, to); sent {
				lastSent, patience, failures = time.Now(), giveUpTimeout, 0
			}
		}
		if err == nil || ctx.Err() != nil {
			return nil
		}
		if _, ok := errors.AsType[publicError](err); !ok {
			err = redact.ConnectionError(err)
		}
		s.cfg.Log.Info("failed to stream to server", "url", redact.URL(s.url), "err", err)
		if destination.IsDenied(err) {
			return err
		}
		s.update(func(i *livekit.StreamInfo) {
			i.Error, i.LastRetryAt, i.Retries = err.Error(), time.Now().UnixNano(), i.Retries+1
		})
		if time.Since(lastSent) > patience {
			return err
		}
		select {
		case <-time.After(reconnectBackoff.Delay(failures)):
		case <-s.ended:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// publicError is an error that contains neither a secret nor text from the server, and is reported as it is.
type publicError string

func (e publicError) Error() string { return string(e) }

// finish records that the stream has ended. It has failed unless err is nil.
func (s *stream) finish(err error) {
	s.update(func(i *livekit.StreamInfo) {
		if i.Status, i.EndedAt = livekit.StreamInfo_FINISHED, time.Now().UnixNano(); i.StartedAt > 0 {
			i.Duration = i.EndedAt - i.StartedAt
		}
		if err != nil {
			i.Status, i.Error = livekit.StreamInfo_FAILED, err.Error()
		}
	})
}

// open connects to the server. A reconnect attempt is abandoned when the stream ends.
func (s *stream) open(ctx context.Context, isRetry bool) (sink, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	if isRetry {
		s.cfg.Unit.Go(nil, func() {
			select {
			case <-s.ended:
				cancel()
			case <-ctx.Done():
			}
		})
	}
	u, err := parse(s.url)
	if err != nil {
		return nil, publicError(err.Error())
	}
	switch u.Scheme {
	case "srt":
		return openSRT(ctx, u, s.cfg)
	case "ws", "wss":
		return openSocket(ctx, u.URL, s.cfg)
	}
	return openRTMP(ctx, u, s.cfg)
}

// feed sends units until the stream ends or a write fails, and closes the connection. It reports whether the server
// accepted any. Each connection starts with a keyframe at time 0.
func (s *stream) feed(ctx context.Context, to sink) (sent bool, err error) {
	defer to.close()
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
