package cast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"google.golang.org/protobuf/proto"

	"maille/node/limits/destination"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Config configures a Cast. All fields except the outputs are required.
type Config struct {
	// Dir holds files that are waiting to be stored.
	Dir string
	// From is the offset in the recording at which the program starts. Clock converts an offset to wall-clock time.
	From  time.Duration
	Clock func(time.Duration) time.Time
	// TookOver is set if another node ran the recording before this one, and may therefore still be running it.
	TookOver bool
	// Audio and Video say whether the program has audio and video.
	Audio, Video bool
	// Encoding must match the media. It is also announced to RTMP servers.
	Encoding Encoding
	// Streams are the URLs of the streaming servers.
	Streams  []string
	Segments *Segments // nil if there is no HLS output
	Images   []Images
	// Dial opens the connections to streaming servers.
	Dial destination.Dial
	// Resolve looks up SRT servers, whose library opens its own sockets.
	Resolve destination.Resolver
	// Destinations restricts the addresses of streaming servers.
	Destinations destination.Policy
	// Unit is the recording, which fails if anything but a stream panics. Faults gives each stream a unit of its own.
	Unit   *fault.Unit
	Faults *fault.Monitor
	Log    *slog.Logger
}

// Encoding describes how the program is encoded.
type Encoding struct {
	Width, Height, FPS         int
	VideoBitrate, AudioBitrate int // kbit/s
	SampleRate                 int // Hz; 0 means 48 kHz
}

// aac returns the audio configuration of the program.
func (e Encoding) aac() mpeg4audio.AudioSpecificConfig {
	return mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: cmp.Or(e.SampleRate, sampleRate), ChannelConfig: 2}
}

// aacTime returns the duration of n AAC packets.
func (e Encoding) aacTime(n int64) time.Duration {
	samples, rate := time.Duration(n*aacFrameSamples), time.Duration(e.aac().SampleRate)
	return samples/rate*time.Second + samples%rate*time.Second/rate // in one product, it would overflow after two days
}

// Cast sends a program to the live outputs. It implements compose.Live.
type Cast struct {
	cfg    Config
	ctx    context.Context // canceled to abandon pending output
	cancel context.CancelFunc
	// streaming is canceled to abandon the streams.
	streaming     context.Context
	stopStreaming context.CancelFunc
	hls           *hls // nil if there is no HLS output
	images        []*images
	stores        []*fileQueue
	playout       *playout

	// inputMu guards hls and the fields below, and is taken before mu. It is held while a segment is spooled to disk,
	// so the streams must not need it.
	inputMu    sync.Mutex
	program    program
	err        error
	closed     bool // no more media is accepted
	handedOver bool // another node continues the outputs

	mu      sync.Mutex // guards the fields below
	streams []*stream
	results Results
	changed chan struct{} // capacity 1
}

// Results describes the state of the outputs.
type Results struct {
	Streams  []*livekit.StreamInfo
	Segments SegmentResults
	Images   []*livekit.ImagesInfo
}

// Err returns an error if the playlists could not be stored, or if streams are the only outputs and all of them have
// failed.
func (r Results) Err() (err error) {
	if len(r.Segments.Playlists)+len(r.Images) > 0 {
		return r.Segments.Err
	}
	for _, s := range r.Streams {
		if s.Status != livekit.StreamInfo_FAILED {
			return nil
		}
		err = fmt.Errorf("no server accepted the stream: %s", s.Error)
	}
	return err
}

// New starts a Cast. The caller must call Close when done.
func New(cfg Config) *Cast {
	c := &Cast{cfg: cfg, changed: make(chan struct{}, 1)}
	c.program = program{audio: cfg.Audio, video: cfg.Video, audioUntil: cfg.From, videoUntil: cfg.From}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.streaming, c.stopStreaming = context.WithCancel(c.ctx)
	c.playout = newPlayout(c.streaming, cfg.Unit, c.send)
	if s := cfg.Segments; s != nil {
		store := newFileQueue(c.ctx, cfg, s.Files)
		c.stores = append(c.stores, store)
		c.hls = newHLS(cfg, store, func(r SegmentResults) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.results.Segments = r
		})
	}
	for n, i := range cfg.Images {
		store := newFileQueue(c.ctx, cfg, i.Files)
		c.stores = append(c.stores, store)
		c.results.Images = append(c.results.Images, &livekit.ImagesInfo{FilenamePrefix: i.Prefix, ImageCount: int64(i.Before)})
		c.images = append(c.images, &images{Images: i, clock: cfg.Clock, next: cfg.From, store: store, onUpdate: func(info *livekit.ImagesInfo) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.results.Images[n] = proto.CloneOf(info)
		}})
		if cfg.TookOver {
			c.images[n].tag = takeoverTag()
		}
	}
	c.Stream(cfg.Streams)
	return c
}

// maxResults limits how many streams are reported, including those that have ended, because the results are part of the
// recording's replicated record.
const maxResults = 30

// Stream replaces the set of servers that the program is streamed to.
func (c *Cast) Stream(urls []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.streams {
		if !slices.Contains(urls, s.url) {
			s.end()
		}
	}
	for _, u := range urls {
		if !slices.ContainsFunc(c.streams, func(s *stream) bool { return s.url == u && !s.stopped() }) {
			c.streams = append(c.streams, newStream(c.streaming, u, c.cfg, c.notifyChanged))
		}
	}
	excess := len(c.streams) - maxResults
	c.streams = slices.DeleteFunc(c.streams, func(s *stream) bool {
		forget := excess > 0 && isClosed(s.done)
		if forget {
			excess--
		}
		return forget
	})
	c.notifyChanged()
}

// Changed returns a channel that receives a value whenever a stream connects or disconnects.
func (c *Cast) Changed() <-chan struct{} { return c.changed }

func (c *Cast) notifyChanged() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Results returns the current state of the outputs.
func (c *Cast) Results() Results {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.results
	out.Images = slices.Clone(out.Images)
	for _, s := range c.streams {
		out.Streams = append(out.Streams, s.describe())
	}
	return out
}

// SegmentNames returns the file names of the segments in the last full playlist, including those of previous nodes. It
// must be called after Close.
func (c *Cast) SegmentNames() (names []string) {
	if c.hls == nil || c.hls.index.list == nil {
		return nil
	}
	for _, s := range c.hls.index.list.segments {
		names = append(names, resolveURI(c.hls.Playlist, s.uri))
	}
	return names
}

// Video implements compose.Live.
func (c *Cast) Video(ctx context.Context, path string, from, length time.Duration) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	units, err := readClip(f, from, length)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := c.add(from+length, units...); err != nil || c.ctx.Err() != nil {
		return err
	}
	for _, i := range c.images {
		if err := i.capture(ctx, path, from, length, len(units)); err != nil {
			return err
		}
	}
	return nil
}

// Audio implements compose.Live.
func (c *Cast) Audio(r io.Reader) {
	err := readADTS(r, c.cfg.From, c.cfg.Encoding, func(u unit) { _ = c.add(u.at+c.cfg.Encoding.aacTime(1), u) })
	if err != nil {
		c.cfg.Log.Warn("cannot read encoded audio for live output", "err", err)
	}
	_, _ = io.Copy(io.Discard, r)
}

// add adds audio or video units to the program and dispatches those that are ready.
func (c *Cast) add(until time.Duration, units ...unit) error {
	c.inputMu.Lock()
	defer c.inputMu.Unlock()
	if c.closed { // the encoder continues if it also produces the file
		return nil
	}
	c.program.add(until, units...)
	return c.dispatch(c.program.ready())
}

// dispatch passes the next units to all outputs. The caller must hold inputMu.
func (c *Cast) dispatch(units []unit) error {
	if c.hasStreams() {
		c.playout.put(units)
	}
	for _, u := range units {
		if c.hls != nil && c.err == nil {
			c.err = c.hls.add(u)
		}
	}
	return c.err
}

func (c *Cast) hasStreams() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.streams) > 0
}

// send sends a unit that is due to all streams.
func (c *Cast) send(u unit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.streams {
		s.send(u)
	}
}

// HandOver disconnects the streams, so that another node can connect in their place. Close then leaves the playlists
// open for that node.
func (c *Cast) HandOver() {
	c.inputMu.Lock()
	defer c.inputMu.Unlock()
	c.handedOver = true
	c.stopStreaming()
}

// Close sends and stores the remaining media, giving up when ctx is done. Media that arrives later is dropped.
func (c *Cast) Close(ctx context.Context) error {
	stop := context.AfterFunc(ctx, c.cancel)
	defer stop()
	var err error
	if c.cfg.Unit.Failed() || c.cfg.Unit.Do(func() { err = c.flush(ctx) }) != nil {
		err = fault.ErrPanic
		c.cancel()
	}
	c.playout.close()
	c.mu.Lock()
	streams := slices.Clone(c.streams)
	c.mu.Unlock()
	for _, s := range streams {
		s.end()
	}
	for _, s := range streams {
		<-s.done
	}
	for _, f := range c.stores {
		f.close()
	}
	c.cancel()
	return err
}

// flush dispatches the units that are still waiting, and ends the playlists.
func (c *Cast) flush(ctx context.Context) error {
	c.inputMu.Lock()
	defer c.inputMu.Unlock()
	err := c.dispatch(c.program.take(len(c.program.waiting)))
	if c.closed = true; c.hls == nil || ctx.Err() != nil {
		return err
	}
	if err = errors.Join(err, c.hls.flush()); !c.handedOver {
		err = errors.Join(err, c.hls.end())
	}
	return err
}
