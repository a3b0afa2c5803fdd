package recorder

import (
	"encoding/json"
	"slices"
	"time"

	"maille/node/egress/file"
	"maille/relay"
)

// notesUID is the UID of the metadata track. The UIDs of other tracks are hashes.
const notesUID = 2

// describe adds a note for any changes in the scene.
func (r *Recorder) describe(s Scene) {
	n := file.Note{Takeover: r.cfg.Stage != nil && r.cfg.Takeover && !r.described}
	r.described = true
	if s.Participants != nil && !slices.Equal(s.Participants, r.scene.Participants) {
		n.Participants = &s.Participants
	}
	if s.Layout != r.scene.Layout {
		n.Layout = &s.Layout
	}
	if r.scene = s; n != (file.Note{}) {
		r.note(n)
	}
}

// note adds a note to the current chunk. Notes added before the recording starts get time 0.
func (r *Recorder) note(n file.Note) {
	if r.cfg.Stage != nil {
		r.cfg.Stage.Apply(n)
	}
	b, err := json.Marshal(n)
	if err != nil {
		r.cfg.Log.Error("cannot encode recording metadata", "err", err)
		return
	}
	number := 0
	for _, t := range r.tracks {
		if t.UID == notesUID {
			number = t.Number
		}
	}
	if number == 0 {
		number = len(r.tracks) + 1
		r.tracks = append(r.tracks, file.Track{Number: number, UID: notesUID, Codec: file.Notes, Name: "notes"})
	}
	r.pending = append(r.pending, pending{track: number, at: relay.Now(), data: b, key: true})
}

// speakerDetector determines the active speaker. It does no I/O and reads no clock.
type speakerDetector struct {
	windowStart int64
	sum         map[string]int // sum of levels above the threshold, by identity
	speaker     string
	since       int64
}

const (
	// speechLevel is the quietest level that counts as speech, in -dBov. levelWindow is the interval over which levels
	// are summed.
	speechLevel = 45
	levelWindow = int64(400 * time.Millisecond)
	// minSpeakerTime is the minimum time between speaker changes, so that the layout does not flicker.
	minSpeakerTime = int64(2 * time.Second)
)

func (l *speakerDetector) observe(identity string, level uint8) {
	if l.sum == nil {
		l.sum = make(map[string]int)
	}
	if level < speechLevel {
		l.sum[identity] += speechLevel - int(level)
	}
}

// activeSpeaker returns the active speaker if it has changed.
func (l *speakerDetector) activeSpeaker(now int64) (identity string, changed bool) {
	if now-l.windowStart < levelWindow {
		return "", false
	}
	loudest := ""
	for who, sum := range l.sum {
		if best := l.sum[loudest]; sum > best || sum == best && who < loudest {
			loudest = who
		}
	}
	l.windowStart = now
	clear(l.sum)
	if loudest == "" || loudest == l.speaker || now-l.since < minSpeakerTime {
		return "", false // keep the current speaker during a pause
	}
	l.speaker, l.since = loudest, now
	return loudest, true
}
