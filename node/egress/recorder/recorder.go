package recorder

import (
	"context"
	"hash/fnv"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/storage"
	"maille/node/egress/stream"
	"maille/relay"
	"maille/relay/fault"
)

// Config configures a Recorder. Store, Now and Log are required.
type Config struct {
	Store storage.Store
	// Writer starts the names of the chunks. No other Recorder may use the same one.
	Writer string
	// Takeover is set if another node ran the recording before this one. Tracks lists the tracks that it recorded.
	Takeover bool
	Tracks   []file.Track
	// Origin is when the recording started. If it is zero, the recording starts with the first media, or with the
	// first Scene that has participants, because their tiles need no media.
	Origin time.Time
	// Loudest records an audio track only while it is among the loudest in its room.
	Loudest bool
	// Stage, if not nil, limits the video that is recorded to what the layout shows.
	Stage Stage
	// Live produces shorter chunks, to reduce the latency of live outputs.
	Live bool
	// OnAudio, if not nil, receives each audio packet as it arrives, along with its media time.
	OnAudio func(at time.Duration, packet []byte)
	// Now returns the time by the recording's clock.
	Now func() time.Time
	// OnStart is called with the origin when the recording starts. Failed is called if chunks cannot be stored.
	// Neither may block on the Recorder.
	OnStart func(origin time.Time)
	Failed  func(error)
	Log     *slog.Logger
	// Unit runs the Recorder's goroutines. After a panic in it, the Recorder stores nothing more, but Stop still returns.
	// Parser runs the code that parses a publisher's media. A panic in it ends the recording of that track.
	Unit, Parser *fault.Unit
}

// Recorder records a set of tracks. It is safe for concurrent use.
type Recorder struct {
	cfg    Config
	scenes chan Scene // capacity 1; only the latest matters
	stop   chan time.Time
	done   chan struct{}
	ended  sync.Once

	// The fields below are owned by the run goroutine.
	inputs     map[string]*input // by sid
	clocks     map[string]*participantClock
	closed     map[string]*span // by sid, where the timestamps of a closed input stood
	tracks     []file.Track
	lines      map[string]int // number of entries in tracks, by identity
	started    bool
	origin     int64 // start of the recording, in relay.Now time
	originNs   int64 // the same, in Unix time
	flow       flow
	pending    []pending
	latest     map[int]time.Duration // time of each track's last sample in earlier chunks
	since      int64                 // start of the current chunk
	drafted    int64
	keyframeAt int64 // time of the last keyframe request, if Live
	index      int
	writer     *chunkWriter
	speakers   speakerDetector
	scene      Scene
	described  bool // scene is set
}

// input is a source that is being read.
type input struct {
	Source
	reader      *stream.Reader
	clock       *trackClock
	participant *participantClock
	number      int  // track number in the file; 0 before the first keyframe
	skipped     bool // the reader is closed, because the track cannot be recorded
}

// pending is a sample in the current chunk.
type pending struct {
	track       int
	participant *participantClock
	stamp       packetTime
	key         bool
	data        []byte
	at          int64 // relay.Now time of a note, which has no participant
}

// Start starts a Recorder.
func Start(cfg Config) *Recorder {
	r := &Recorder{
		cfg: cfg, scenes: make(chan Scene, 1), stop: make(chan time.Time, 1), done: make(chan struct{}),
		inputs: make(map[string]*input), clocks: make(map[string]*participantClock),
		latest: make(map[int]time.Duration), tracks: slices.Clone(cfg.Tracks),
		lines: make(map[string]int), closed: make(map[string]*span), writer: newChunkWriter(cfg),
	}
	if !cfg.Origin.IsZero() {
		now := relay.Now()
		r.started, r.origin, r.originNs = true, now-int64(cfg.Now().Sub(cfg.Origin)), cfg.Origin.UnixNano()
		r.since, r.drafted = now, now
	}
	cfg.Unit.Go(nil, r.run)
	return r
}

// Record replaces the scene that is being recorded. It never blocks.
func (r *Recorder) Record(s Scene) {
	for {
		select {
		case r.scenes <- s:
			return
		default:
		}
		select {
		case <-r.scenes:
		default:
		}
	}
}

// Stop ends the recording at the given time, which must not be in the future. It returns when everything is stored or
// ctx is done. It can be called more than once.
func (r *Recorder) Stop(ctx context.Context, at time.Time) {
	r.ended.Do(func() { r.stop <- at })
	<-r.done
	r.writer.close(ctx)
}

func (r *Recorder) run() {
	defer close(r.done)
	defer func() {
		for _, in := range r.inputs {
			in.reader.Close()
		}
	}()
	ticks := time.NewTicker(pollInterval)
	defer ticks.Stop()
	for {
		select {
		case <-ticks.C:
		case s := <-r.scenes:
			r.describe(s)
			if r.setSources(r.visible(s.Sources)); len(s.Participants) > 0 {
				r.start(relay.Now())
			}
		case at := <-r.stop:
			r.finish(at)
			return
		}
		now := relay.Now()
		r.read(now)
		if r.started {
			r.flow.observe(time.Duration(now), r.expectsMedia(), r.scene.Present)
		}
		if who, changed := r.speakers.activeSpeaker(now); changed && r.cfg.Loudest {
			r.note(file.Note{Speaker: &who})
			r.setSources(r.visible(r.scene.Sources))
		}
		r.maybeCut(now)
	}
}

// start sets the origin, unless the recording has already started.
func (r *Recorder) start(at int64) {
	if !r.started {
		r.started, r.origin, r.since, r.drafted = true, at, at, at
		origin := r.cfg.Now().Add(-time.Duration(relay.Now() - at))
		r.originNs = origin.UnixNano()
		r.cfg.OnStart(origin)
	}
}

// finish stores the last chunk, after waiting for pending retransmissions.
func (r *Recorder) finish(at time.Time) {
	now := relay.Now()
	end := now - int64(r.cfg.Now().Sub(at))
	for until := now + int64(drainTime); now < until; now = relay.Now() {
		time.Sleep(pollInterval)
		r.read(relay.Now())
	}
	if r.started {
		r.cut(end, true)
	}
}

// setSources starts and stops readers to match sources.
func (r *Recorder) setSources(sources []Source) {
	keep := make(map[string]bool)
	for _, s := range sources {
		keep[s.Sid] = true
		in := r.inputs[s.Sid]
		if in != nil && in.Track == s.Track {
			in.Muted, in.clock.muted = s.Muted, in.clock.muted || s.Muted
			in.reader.Limit(s.Spatial, relay.Now())
			continue
		}
		if in != nil { // the track has moved to another node
			r.closeInput(in)
		}
		participant := r.clocks[s.Identity]
		if participant == nil {
			participant = new(participantClock)
			r.clocks[s.Identity] = participant
		}
		in = &input{Source: s, participant: participant}
		in.reader = stream.NewReader(s.Track, stream.Options{
			Loudest: r.cfg.Loudest, Spatial: s.Spatial, ScreenShare: s.ScreenShare, Simulcast: s.Simulcast,
			Unit: r.cfg.Unit,
		}, relay.Now())
		in.clock = participant.Track(in.reader.Codec().ClockRate())
		in.clock.current = r.closed[s.Sid] // a track keeps its timestamps when it moves
		r.inputs[s.Sid] = in
	}
	for sid, in := range r.inputs {
		if !keep[sid] {
			r.closeInput(in)
			delete(r.inputs, sid)
		}
	}
}

// closeInput stops reading an input. Its frames stay in the current chunk.
func (r *Recorder) closeInput(in *input) {
	r.readInput(in, relay.Now())
	in.reader.Close()
	in.participant.Settle()
	in.participant.Remove(in.clock)
	if in.number != 0 && !in.clock.muted {
		r.closed[in.Sid] = in.clock.current
	}
}

func (r *Recorder) read(now int64) {
	for _, sid := range slices.Sorted(maps.Keys(r.inputs)) {
		r.readInput(r.inputs[sid], now)
	}
	if r.started {
		return
	}
	first, found := now, false
	for _, p := range r.pending {
		if p.participant != nil {
			first, found = min(first, p.time()), true
		}
	}
	if found {
		r.start(max(first, now-int64(maxBacklog)))
	}
}

// maxBacklog limits how long before their arrival the first frames of a file are dated, if they arrive in one burst.
const maxBacklog = time.Minute

// readInput adds an input's complete frames to the current chunk.
func (r *Recorder) readInput(in *input, now int64) {
	if in.skipped {
		return
	}
	var frames []stream.Frame
	in.skipped = r.cfg.Parser.Do(func() { in.reader.Read(now, func(f stream.Frame) { frames = append(frames, f) }) }) != nil
	for _, f := range frames {
		r.addFrame(in, f)
	}
	if in.skipped {
		r.cfg.Log.Warn("skipping a track that cannot be recorded", "track", in.Sid, "participant", in.Identity)
		in.reader.Close()
	}
}

// addFrame adds a frame to the current chunk.
func (r *Recorder) addFrame(in *input, f stream.Frame) {
	if in.Muted || in.skipped {
		return
	}
	if in.LevelOnly {
		r.speakers.observe(in.Identity, f.Level)
		return
	}
	if in.number == 0 {
		if in.number = r.trackNumber(in, f); in.number == 0 {
			return
		}
	}
	r.flow.received(time.Duration(f.Arrived))
	stamp := in.clock.Add(f.Encoding, f.SSRC, f.Timestamp, f.Arrived)
	in.clock.Report(in.reader.Clock(f.Encoding))
	if r.cfg.OnAudio != nil && !r.video(in.number) {
		r.cfg.OnAudio(stamp.MediaTime(), f.Data)
	}
	r.pending = append(r.pending, pending{track: in.number, participant: in.participant, stamp: stamp, key: f.Key, data: f.Data})
	if !r.video(in.number) {
		r.speakers.observe(in.Identity, f.Level)
	}
}

// maxTracksPerParticipant limits how many tracks one participant adds to a recording, because every chunk lists all of
// them. It allows for hours of reconnections and screen shares.
const maxTracksPerParticipant = 200

// trackNumber returns the number of the file track that an input is written to. It returns 0 if the track is new and
// the frame lacks the parameters to describe it.
func (r *Recorder) trackNumber(in *input, f stream.Frame) int {
	h := fnv.New64a()
	_, _ = h.Write([]byte{byte(in.reader.Codec())})
	_, _ = h.Write([]byte(in.Line))
	t := file.Track{Number: len(r.tracks) + 1, UID: h.Sum64() | 1, Name: in.Title, Codec: in.reader.Codec(), Width: f.Width, Height: f.Height}
	for _, known := range r.tracks {
		if known.UID == t.UID {
			return known.Number
		}
	}
	var err error
	if r.lines[in.Identity] >= maxTracksPerParticipant || r.cfg.Parser.Do(func() { err = t.Describe(f.Data) }) != nil {
		in.skipped = true
		return 0
	}
	if err != nil {
		r.cfg.Log.Debug("cannot start recording track yet", "track", in.Sid, "err", err)
		return 0
	}
	r.tracks = append(r.tracks, t)
	r.lines[in.Identity]++
	return t.Number
}
