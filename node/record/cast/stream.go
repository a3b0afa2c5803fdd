package cast

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

const (
	// held is how many units wait for a server that does not keep up: 10 s of pictures and sound.
	held = 800
	// A server is tried again after firstPause, then after longer times, and given up when it has taken nothing for
	// giveUp.
	firstPause, lastPause = time.Second, 15 * time.Second
	giveUp                = 2 * time.Minute
	// openWithin is how long a server may take to accept a stream, and writeWithin to take a unit.
	openWithin, writeWithin = 10 * time.Second, 10 * time.Second
)

// stream is a server that gets the program. It has a goroutine of its own.
type stream struct {
	url   string
	cfg   Config
	units chan unit
	lost  atomic.Bool   // units were left out
	begun chan struct{} // closed when the first unit has come
	first sync.Once
	ended chan struct{}
	once  sync.Once
	done  chan struct{}
	told  func()

	mu   sync.Mutex // guards info
	info *livekit.StreamInfo
}

// sink takes units, the first of which is a keyframe.
type sink interface {
	write(u unit) error
	close()
}

func newStream(ctx context.Context, url string, cfg Config, told func()) *stream {
	s := &stream{
		url: url, cfg: cfg, units: make(chan unit, held), begun: make(chan struct{}), ended: make(chan struct{}), done: make(chan struct{}), told: told,
		info: &livekit.StreamInfo{Url: Shown(url)},
	}
	go s.run(ctx)
	return s
}

// give passes a unit on. It never waits.
func (s *stream) give(u unit) {
	s.first.Do(func() { close(s.begun) })
	select {
	case s.units <- u:
	default:
		s.lost.Store(true)
	}
}

// end ends the stream after what it has been given.
func (s *stream) end() { s.once.Do(func() { close(s.ended) }) }

func (s *stream) over() bool {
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

// note changes what is known of the stream, and tells so.
func (s *stream) note(change func(i *livekit.StreamInfo)) {
	s.mu.Lock()
	change(s.info)
	s.mu.Unlock()
	s.told()
}

func (s *stream) run(ctx context.Context) {
	defer close(s.done)
	select { // servers hang up on who is silent at first
	case <-s.begun:
	case <-s.ended:
		s.finish(livekit.StreamInfo_FINISHED)
		return
	case <-ctx.Done():
	}
	taken := time.Now()
	for failures := 0; ; failures++ {
		to, err := s.open(ctx, failures > 0)
		if err == nil {
			s.note(func(i *livekit.StreamInfo) {
				if i.Error = ""; i.StartedAt == 0 {
					i.StartedAt = time.Now().UnixNano()
				}
			})
			var some bool
			some, err = s.feed(ctx, to)
			if to.close(); some {
				taken, failures = time.Now(), 0
			}
		}
		if err == nil || ctx.Err() != nil {
			s.finish(livekit.StreamInfo_FINISHED)
			return
		}
		s.cfg.Log.Info("a server does not take the live recording", "url", Shown(s.url), "err", err)
		s.note(func(i *livekit.StreamInfo) {
			i.Error, i.LastRetryAt, i.Retries = err.Error(), time.Now().UnixNano(), i.Retries+1
		})
		if time.Since(taken) > giveUp {
			s.finish(livekit.StreamInfo_FAILED)
			return
		}
		select {
		case <-time.After(min(firstPause<<min(failures, 10), lastPause)):
		case <-s.ended:
			s.finish(livekit.StreamInfo_FAILED)
			return
		case <-ctx.Done():
		}
	}
}

func (s *stream) finish(status livekit.StreamInfo_Status) {
	s.note(func(i *livekit.StreamInfo) {
		if i.Status, i.EndedAt = status, time.Now().UnixNano(); i.StartedAt > 0 {
			i.Duration = i.EndedAt - i.StartedAt
		}
	})
}

// open connects to the server. Nobody waits for one that has failed before when the stream ends.
func (s *stream) open(ctx context.Context, again bool) (sink, error) {
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	if again {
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

// feed sends units until the stream ends, or the server takes no more. It reports whether that took any. Each
// connection begins with time 0 and a keyframe.
func (s *stream) feed(ctx context.Context, to sink) (some bool, err error) {
	var begun bool
	var first time.Duration
	for {
		var u unit
		select {
		case u = <-s.units:
		default:
			select {
			case u = <-s.units:
			case <-s.ended:
				return some, nil
			case <-ctx.Done():
				return some, nil
			}
		}
		if s.lost.Swap(false) {
			begun = false
		}
		if !begun && (!u.key || u.picture != s.cfg.Pictures) {
			continue
		}
		if !begun && !some {
			first = u.at
		}
		begun = true
		u.at -= first
		if err := to.write(u); err != nil {
			return some, err
		}
		some = true
	}
}
