package subtitles

import (
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/room"
	"maille/node/subtitles/segment"
	"maille/node/subtitles/speechqueue"
	"maille/node/transcripts"
	"maille/node/util/pause"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
)

const (
	// maxMicrophones limits the tracks of one participant that are transcribed, and so its share of the speech server.
	maxMicrophones = 4
	// maxSpeakers is the number of speakers at which those without an open microphone are forgotten.
	maxSpeakers = 1000
	// panicBackoff is how long a room is not transcribed on this node after its session has panicked.
	panicBackoff = 10 * time.Second
)

// session transcribes the microphones of one room on this node, with one speech server.
type session struct {
	service    *Service
	room       *room.Room
	unit       *fault.Unit
	recognizer *recognizer      // nil if there is no server that the room may use
	queueRoom  speechqueue.Room // guarded by the recognizer's mutex

	mu       sync.Mutex               // guards the fields below
	attached map[string][]*microphone // by identity; nil once the session has ended
	speakers map[string]*speaker      // by identity
	added    []*microphone            // not yet in microphones

	// These fields are owned by the session's goroutine.
	microphones []*microphone
	speaking    []*utterance
	debts       debts
	language    string
	prompt      string
	promptAt    time.Time
	journal     *transcripts.Journal // nil if nothing is stored
	notice      notice               // the last one sent
	report      healthReport
}

func (s *Service) startSession(r *room.Room, a assignment) {
	if a.invalid != nil {
		s.deps.Log.Warn("ignoring the metadata of a subtitle dispatch", "room", r.Name(), "err", a.invalid)
	}
	n := &session{
		service: s, room: r, recognizer: a.recognizer, attached: make(map[string][]*microphone), debts: make(debts),
		speakers: make(map[string]*speaker), unit: s.deps.Faults.Unit(fault.AgentJob, nil, "room", r.Name()),
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions[r] = n
	s.metrics.rooms.Inc()
	s.unit.Go(&s.listeners, func() {
		defer s.forgetSession(r)
		_ = n.unit.Do(n.run)
		_ = n.unit.Do(n.close)
		if n.unit.Failed() {
			n.announce(notice{State: stateDown, Options: n.notice.Options})
			pause.For(s.listening, panicBackoff)
			n.announce(notice{State: stateStopped})
		}
	})
}

func (s *Service) forgetSession(r *room.Room) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, r)
	s.metrics.rooms.Dec()
}

func (n *session) run() {
	audio, settings := time.NewTicker(segment.TickInterval), time.NewTicker(reconcileInterval)
	defer audio.Stop()
	defer settings.Stop()
	for running := n.follow(); running && !n.unit.Failed(); {
		select {
		case <-n.service.listening.Done():
			return
		case <-n.room.Done():
			return
		case <-audio.C:
			n.read()
		case <-settings.C:
			running = n.follow()
		}
	}
}

// follow applies the room's current assignment. It returns false if the session must end.
func (n *session) follow() bool {
	a, ok := n.service.assignmentOf(n.room.Name(), n.room.Sid(), n.service.unwatched(n.room))
	if !ok || a.recognizer != n.recognizer {
		if ok && n.recognizer != nil { // a token has narrowed the room's regions
			n.recognizer.revoke(&n.queueRoom)
		}
		n.announce(notice{State: stateStopped})
		return false
	}
	n.language = a.Language
	n.updatePrompt(time.Now())
	abilities := &n.service.abilities
	n.announce(notice{State: n.roomState(), Options: a.Options, Abilities: abilities, showRecording: a.showRecording})
	if n.recognizer != nil && a.transcriptID() != n.journal.ID() {
		n.cut() // an utterance is stored entirely or not at all
		n.journal.Release()
		if n.journal = nil; a.Transcript {
			n.journal = n.service.parts.Transcripts.Open(a.header(n.service.now()))
		}
	}
	return true
}

// announce notifies this node's participants of a change. The first call also starts the audio.
func (n *session) announce(now notice) {
	if now == n.notice {
		return
	}
	n.notice = now
	t := room.Transcriber{Notice: now.packet(), Recording: now.showRecording}
	if now.State != stateStopped {
		t.Hear = func(identity string, info *livekit.ParticipantInfo, tracks []*track.Track) {
			_ = n.unit.Do(func() { n.hear(identity, info, tracks) })
		}
	}
	_ = n.room.SetTranscriber(t) // run notices a closed room
}

// hear runs on the room's loop, so a mute takes effect before the room reports it.
func (n *session) hear(identity string, info *livekit.ParticipantInfo, tracks []*track.Track) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.attached == nil || n.recognizer == nil {
		return
	}
	if len(tracks) > 0 {
		n.speaker(identity).update(info)
	}
	var kept []*microphone
	for _, m := range n.attached[identity] {
		if slices.Contains(tracks, m.track) {
			kept = append(kept, m)
		} else {
			m.detach()
		}
	}
	for _, t := range tracks {
		if len(kept) == maxMicrophones || slices.ContainsFunc(kept, func(m *microphone) bool { return m.track == t }) {
			continue
		}
		if m := attachMicrophone(n.speaker(identity), t, n.recognizer.client.SampleRate(), n.service.metrics.droppedPackets); m != nil {
			kept, n.added = append(kept, m), append(n.added, m)
		}
	}
	if n.attached[identity] = kept; len(kept) == 0 {
		delete(n.attached, identity)
	}
}

// speaker finds or adds a speaker. The caller holds mu.
func (n *session) speaker(identity string) *speaker {
	if n.speakers[identity] == nil {
		if len(n.speakers) >= maxSpeakers {
			maps.DeleteFunc(n.speakers, func(other string, _ *speaker) bool { return n.attached[other] == nil })
		}
		n.speakers[identity] = newSpeaker(identity, n.recognizer.client.SampleRate())
	}
	return n.speakers[identity]
}

func (n *session) read() {
	n.mu.Lock()
	n.microphones, n.added = append(n.microphones, n.added...), nil
	n.mu.Unlock()
	now, clock := time.Now(), relay.Now()
	n.microphones = slices.DeleteFunc(n.microphones, func(m *microphone) bool {
		chunks, ended := n.debts.read(m, now, clock)
		n.consume(m, chunks)
		return ended
	})
}

// cut ends the utterances in progress.
func (n *session) cut() {
	for _, m := range n.microphones {
		n.consume(m, m.segmenter.Flush())
	}
}

func (n *session) consume(m *microphone, chunks []segment.Chunk) {
	for _, c := range chunks {
		if c.First {
			m.current = n.startUtterance(m, c)
		} else {
			m.current.append(c.PCM)
		}
		if c.Last {
			m.endUtterance()
		}
	}
}

func (m *microphone) endUtterance() {
	if u := m.current; u != nil {
		m.current = nil
		u.end()
	}
}

// close leaves the last utterances with the recognizer, which outlives the session.
func (n *session) close() {
	defer n.journal.Release()
	n.detachAll()
	_ = n.unit.Do(n.read)
	for _, m := range n.microphones { // only after a panic
		m.endUtterance()
	}
	n.withdrawReport()
}

func (n *session) detachAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, microphones := range n.attached {
		for _, m := range microphones {
			m.detach()
		}
	}
	n.attached = nil
}
