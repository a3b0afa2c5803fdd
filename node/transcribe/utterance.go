package transcribe

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"maille/node/room/sid"
	"maille/node/transcribe/asr"
	"maille/node/transcribe/plaintext"
	transcribepb "maille/proto/transcribe"
)

// maxNameSize limits a speaker's name, which the transcript repeats for each utterance, in bytes.
const maxNameSize = 256

// utterance is one participant's speech between two pauses.
type utterance struct {
	ticket // guarded by the recognizer's mutex

	session                      *session
	replica                      *replica // nil if the utterance is not stored
	id, identity, name, language string
	start                        time.Time
	audio                        asr.Audio

	phrases phrases // owned by the request in progress
}

func (n *session) startUtterance(m *microphone, start time.Time) *utterance {
	u := &utterance{
		ticket:  ticket{lane: &n.lane, track: string(m.track.ID()), stored: n.replica != nil},
		session: n, replica: n.replica, id: sid.New("SG_"), start: start,
		identity: m.identity, name: plaintext.Line(m.speakerName(), maxNameSize), language: n.language,
	}
	u.replica.retain()
	u.record(transcribepb.Utterance_STARTED, asr.Result{})
	n.recognizer.add(u)
	return u
}

func (u *utterance) end() {
	u.audio.Close()
	u.record(transcribepb.Utterance_ENDED, asr.Result{})
	u.session.recognizer.end(u)
}

// duration returns the length of the audio so far.
func (u *utterance) duration() time.Duration {
	return time.Duration(u.audio.Len()) * time.Second / time.Duration(u.session.recognizer.client.SampleRate())
}

// record adds the utterance to the transcript, if there is one.
func (u *utterance) record(state transcribepb.Utterance_State, result asr.Result) {
	if u.replica == nil {
		return
	}
	at := func(offset time.Duration) int64 { return u.start.Add(offset).UnixMilli() }
	entry := &transcribepb.Utterance{
		Id: u.id, State: state, Identity: u.identity, Name: u.name, StartMs: at(0), EndMs: at(u.duration()),
		Language: cmp.Or(u.language, result.Language),
	}
	for _, s := range result.Segments {
		entry.Turns = append(entry.Turns, &transcribepb.Turn{StartMs: at(s.Start), EndMs: at(s.End), Speaker: s.Speaker, Text: s.Text})
	}
	u.replica.add(&transcribepb.Batch{Utterances: []*transcribepb.Utterance{entry}})
}

// show sends the part of text that is new and due as a subtitle. It returns false if it is too late for that.
func (u *utterance) show(text, detected string, final bool) bool {
	now := time.Now()
	if u.session.recognizer.late(u, now) {
		return false
	}
	if phrase := u.phrases.next(text, final, now); phrase != "" {
		s := subtitle{
			id: u.id + "_" + strconv.Itoa(u.phrases.count), identity: u.identity, track: u.track, text: phrase, language: cmp.Or(u.language, detected),
		}
		u.session.room.SendSubtitle(u.identity, s.packets(now))
	}
	return true
}

func textOf(r asr.Result) string {
	var parts []string
	for _, s := range r.Segments {
		parts = append(parts, s.Text)
	}
	return strings.Join(parts, " ")
}
