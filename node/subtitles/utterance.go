package subtitles

import (
	"slices"
	"strconv"
	"time"

	"maille/node/room/sid"
	"maille/node/subtitles/asr"
	"maille/node/subtitles/segment"
	"maille/node/subtitles/speechqueue"
	"maille/node/transcripts"
	"maille/node/util/languages"
	transcribepb "maille/proto/transcribe"
)

// utterance is one participant's speech between two pauses.
type utterance struct {
	*speech
	ticket *speechqueue.Ticket // guarded by the recognizer's mutex

	session  *session
	journal  *transcripts.Journal // nil if the utterance is not stored
	speaker  *speaker
	id, name string
	track    string
	language string // of the room
	prompt   string
	shared   bool // its microphone is marked as a room's
	overlaps overlaps

	// These fields are owned by the request in progress.
	phrases   phrases
	spoken    time.Time  // the start of the earliest speech that its text can contain
	progress  any        // see asr.Result
	subtitles asr.Result // of the first pass; see secondpass.go
}

func (n *session) startUtterance(m *microphone, first segment.Chunk) *utterance {
	name, noisy, shared := m.speaker.describe()
	u := &utterance{
		speech: &speech{start: first.Start}, session: n, journal: n.journal, speaker: m.speaker, id: sid.New("SG_"),
		name: name, track: string(m.track.ID()), language: n.language, prompt: n.prompt, shared: shared,
		spoken: first.Start,
	}
	u.journal.Retain()
	u.record(transcribepb.Utterance_STARTED, asr.Result{}, nil)
	u.audio.Append(first.PCM)
	n.noteOverlaps(u)
	n.recognizer.add(u, speechqueue.Utterance{
		Room: &n.queueRoom, Track: u.track, Language: u.language, Start: u.start, Stored: u.stored(), Noisy: noisy,
	})
	return u
}

func (u *utterance) stored() bool { return u.journal != nil }

func (u *utterance) append(pcm []int16) {
	before := u.duration()
	if u.audio.Append(pcm); speechqueue.PreviewIsDue(before, u.duration()) {
		u.session.recognizer.grown(u)
	}
}

func (u *utterance) end() {
	u.audio.Close()
	u.record(transcribepb.Utterance_ENDED, asr.Result{}, nil)
	u.session.endOverlaps(u)
	u.session.recognizer.end(u)
}

// duration returns the length of the audio so far.
func (u *utterance) duration() time.Duration {
	return time.Duration(u.audio.Len()) * time.Second / time.Duration(u.session.recognizer.client.SampleRate())
}

// record adds the utterance to the transcript, if there is one.
func (u *utterance) record(state transcribepb.Utterance_State, result asr.Result, voiceByLabel map[string]string) {
	if !u.stored() {
		return
	}
	at := func(offset time.Duration) int64 { return u.journal.UnixMilli(u.start.Add(offset)) }
	entry := &transcribepb.Utterance{
		Id: u.id, State: state, Identity: u.speaker.identity, Name: u.name, StartMs: at(0), EndMs: at(u.duration()),
		Language: u.languageTag(result.Language),
	}
	for _, s := range result.Segments {
		turn := &transcribepb.Turn{StartMs: at(s.Start), EndMs: at(s.End), Voice: voiceByLabel[s.Speaker], Text: s.Text}
		if s.Missing {
			turn.Missing, turn.Text = true, ""
		}
		if p := s.Print; p != nil {
			turn.Print = &transcribepb.VoicePrint{
				Embedding: p.Embedding, DurationMs: uint32(p.Duration.Milliseconds()), Speaker: p.Speaker,
			}
		}
		entry.Turns = append(entry.Turns, turn)
	}
	u.journal.Add(entry)
}

// languageTag returns the room's tag, which may name a region, unless a result is in another language.
func (u *utterance) languageTag(code string) string {
	if code == "" || code == languages.Code(u.language) {
		return u.language
	}
	return code
}

// skipMark starts the first subtitle after speech that got none.
const skipMark = "[…] "

// show sends a phrase as a subtitle, unless it is empty. It returns false if it is too late for that.
func (u *utterance) show(phrase, language string) bool {
	now := time.Now()
	awaited, skipped := u.session.recognizer.showing(u, phrase != "", now)
	if !awaited {
		return false
	}
	if skipped {
		phrase = skipMark + phrase
	}
	if phrase != "" {
		u.phrases.count++
		s := subtitle{
			id: u.id + "_" + strconv.Itoa(u.phrases.count), identity: u.speaker.identity, track: u.track,
			text: phrase, language: u.languageTag(language),
		}
		u.session.room.SendSubtitle(s.identity, u.spoken, s.packets(now))
	}
	return true
}

// withShown adds the sentences that the subtitles have shown, but that the final result lacks.
func (u *utterance) withShown(r asr.Result) asr.Result {
	if !slices.Equal(u.ownSpeech(), u.audio.Samples()) { // they may have been a neighbour's
		return r
	}
	if r.Text() == "" && asr.TypicalOfNoise(u.subtitles.Text()) { // with more context, the engine heard a noise
		return r
	}
	segments := slices.Clone(r.Segments)
	if r.Text() == "" {
		segments = []asr.Segment{{End: u.duration()}}
	}
	var texts []string
	for _, s := range segments {
		texts = append(texts, s.Text)
	}
	restored := u.phrases.Restore(texts)
	if slices.Equal(restored, texts) {
		return r
	}
	for i, text := range restored {
		segments[i].Text, segments[i].Missing = text, segments[i].Missing && text == ""
	}
	r.Segments = slices.DeleteFunc(segments, func(s asr.Segment) bool { return s.Text == "" && !s.Missing })
	return r
}

// showStreamed takes a streaming server's text so far.
func (u *utterance) showStreamed(text string) {
	if phrase := u.phrases.collect(text, time.Now()); phrase != "" && u.ownSpeech() != nil {
		u.show(phrase, "")
	}
}
