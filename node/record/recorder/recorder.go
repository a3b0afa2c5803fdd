package recorder

import (
	"context"
	"hash/fnv"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/record/clock"
	"maille/node/record/file"
	"maille/node/record/store"
	"maille/node/record/stream"
	"maille/relay"
)

// Config configures a Recorder. Store, Now and Log are needed.
type Config struct {
	Store store.Store
	// Term is how many nodes recorded before this one, and Tracks are what they recorded.
	Term   int
	Tracks []file.Track
	// Origin is when the recording began; zero if it begins with the first media.
	Origin time.Time
	// Loudest records sound only while it is among the loudest of its room.
	Loudest bool
	// Live makes short pieces, because somebody waits for them.
	Live bool
	// Heard gets the packets of sound when they arrive, with their time in the track; nil if nobody wants them.
	Heard func(at time.Duration, packet []byte)
	// Now is the wall clock.
	Now func() time.Time
	// Began is called with the origin when the first media arrive. Failed is called when the pieces can
	// not be stored. Neither may wait for the Recorder.
	Began  func(origin time.Time)
	Failed func(error)
	Log    *slog.Logger
}

// Recorder records some tracks. Its methods may be called from any goroutine.
type Recorder struct {
	cfg    Config
	scenes chan Scene // of capacity 1: only the newest matters
	stop   chan time.Time
	done   chan struct{}
	ended  sync.Once

	// The fields below belong to run.
	inputs  map[string]*input // by sid
	people  map[string]*clock.Participant
	tracks  []file.Track
	begun   bool
	origin  int64 // of the recording, in relay.Now
	pending []pending
	latest  map[int]time.Duration // the time of each track's last sample in the pieces before
	since   int64                 // when the piece began
	drafted int64
	asked   int64 // when keyframes were asked for, if Live
	index   int
	storing *storing
	loud    loudness
	scene   Scene
}

// input is a source that is being read.
type input struct {
	Source
	reader *stream.Reader
	clock  *clock.Track
	person *clock.Participant
	number int // of its track in the file; 0 before the first keyframe
}

// pending is a sample of the running piece.
type pending struct {
	track  int
	person *clock.Participant
	stamp  clock.Stamp
	key    bool
	data   []byte
	at     int64 // in relay.Now, of a note, which has no person
}

// Start begins to record.
func Start(cfg Config) *Recorder {
	r := &Recorder{
		cfg: cfg, scenes: make(chan Scene, 1), stop: make(chan time.Time, 1), done: make(chan struct{}),
		inputs: make(map[string]*input), people: make(map[string]*clock.Participant), latest: make(map[int]time.Duration), tracks: slices.Clone(cfg.Tracks),
		storing: newStoring(cfg.Store, cfg.Failed, cfg.Log),
	}
	if !cfg.Origin.IsZero() {
		r.begun, r.origin = true, relay.Now()-int64(cfg.Now().Sub(cfg.Origin))
	}
	go r.run()
	return r
}

// Record replaces what is recorded. It never waits.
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

// Stop ends the recording at a time that has passed, and returns when all of it is stored, or ctx ends.
func (r *Recorder) Stop(ctx context.Context, at time.Time) {
	r.ended.Do(func() { r.stop <- at })
	<-r.done
	r.storing.close(ctx)
}

func (r *Recorder) run() {
	defer close(r.done)
	ticks := time.NewTicker(tick)
	defer ticks.Stop()
	for {
		select {
		case <-ticks.C:
		case s := <-r.scenes:
			r.follow(s.Sources)
			r.describe(s)
		case at := <-r.stop:
			r.finish(at)
			return
		}
		now := relay.Now()
		r.read(now)
		if who, changed := r.loud.speaks(now); changed && r.cfg.Loudest {
			r.note(Note{Speaker: &who})
		}
		r.divide(now)
	}
}

// finish stores the last piece. Packets that are asked for again are still waited for.
func (r *Recorder) finish(at time.Time) {
	now := relay.Now()
	end := now - int64(r.cfg.Now().Sub(at))
	for until := now + int64(settle); now < until; now = relay.Now() {
		time.Sleep(tick)
		r.read(relay.Now())
	}
	if r.begun {
		r.cut(end, true)
	}
	for _, in := range r.inputs {
		in.reader.Close()
	}
}

// follow begins and ends to read tracks.
func (r *Recorder) follow(sources []Source) {
	keep := make(map[string]bool)
	for _, s := range sources {
		keep[s.Sid] = true
		in := r.inputs[s.Sid]
		if in != nil && in.Track == s.Track {
			in.Muted = s.Muted
			in.reader.Limit(s.Spatial, relay.Now())
			continue
		}
		if in != nil { // it goes on on another node
			r.leave(in)
		}
		person := r.people[s.Identity]
		if person == nil {
			person = new(clock.Participant)
			r.people[s.Identity] = person
		}
		in = &input{Source: s, person: person}
		in.reader = stream.NewReader(s.Track, stream.Options{Loudest: r.cfg.Loudest, Spatial: s.Spatial}, relay.Now())
		in.clock = person.Track(in.reader.Codec().ClockRate())
		r.inputs[s.Sid] = in
	}
	for sid, in := range r.inputs {
		if !keep[sid] {
			r.leave(in)
			delete(r.inputs, sid)
		}
	}
}

// leave ends an input. What it gave stays in the running piece.
func (r *Recorder) leave(in *input) {
	in.reader.Read(relay.Now(), func(f stream.Frame) { r.take(in, f) })
	in.reader.Close()
	in.person.Settle()
	in.person.Remove(in.clock)
}

func (r *Recorder) read(now int64) {
	for _, sid := range slices.Sorted(maps.Keys(r.inputs)) {
		in := r.inputs[sid]
		in.reader.Read(now, func(f stream.Frame) { r.take(in, f) })
	}
}

// take adds a frame to the running piece.
func (r *Recorder) take(in *input, f stream.Frame) {
	if in.Muted {
		return
	}
	if in.number == 0 {
		if in.number = r.line(in, f); in.number == 0 {
			return
		}
	}
	if !r.begun {
		r.begun, r.origin, r.since, r.drafted = true, f.Arrived, f.Arrived, f.Arrived
		r.cfg.Began(r.cfg.Now().Add(-time.Duration(relay.Now() - f.Arrived)))
	}
	stamp := in.clock.Add(f.Encoding, f.SSRC, f.Timestamp, f.Arrived)
	in.clock.Report(in.reader.Clock(f.Encoding))
	if r.cfg.Heard != nil && !r.video(in.number) {
		r.cfg.Heard(stamp.MediaTime(), f.Data)
	}
	r.pending = append(r.pending, pending{track: in.number, person: in.person, stamp: stamp, key: f.Key, data: f.Data})
	if !r.video(in.number) {
		r.loud.hear(in.Identity, f.Level)
	}
}

// line returns the number of the file's track that an input goes to, 0 if a frame does not tell enough
// of it.
func (r *Recorder) line(in *input, f stream.Frame) int {
	h := fnv.New64a()
	_, _ = h.Write([]byte{byte(in.reader.Codec())})
	_, _ = h.Write([]byte(in.Line))
	t := file.Track{Number: len(r.tracks) + 1, UID: h.Sum64() | 1, Name: in.Title, Codec: in.reader.Codec(), Width: f.Width, Height: f.Height}
	for _, known := range r.tracks {
		if known.UID == t.UID {
			return known.Number
		}
	}
	if err := t.Describe(f.Data); err != nil {
		r.cfg.Log.Debug("not recorded yet", "track", in.Sid, "err", err)
		return 0
	}
	r.tracks = append(r.tracks, t)
	return t.Number
}
