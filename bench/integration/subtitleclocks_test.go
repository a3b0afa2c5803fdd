package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
)

// skewedMeeting is a transcript with a speaker on paris, and one on lyon, whose clock is wrong.
type skewedMeeting struct {
	*speechCluster
	ann, bob  *talker
	sentences []spokenSentence
}

// converse has both speakers say a sentence.
func (m *skewedMeeting) converse() {
	for _, identity := range []string{"ann", "bob"} {
		m.sentences = append(m.sentences, spokenSentence{identity: identity, at: time.Now()})
		map[string]*talker{"ann": m.ann, "bob": m.bob}[identity].say()
	}
	time.Sleep(time.Second)
}

func (m *skewedMeeting) restartLyon(offset time.Duration) {
	lyon := m.Nodes["lyon"]
	m.Stop(lyon)
	lyon.options.ClockOffset = offset
	m.Restart(lyon)
}

// rejoin brings bob back after his node's restart.
func (m *skewedMeeting) rejoin() {
	time.Sleep(15 * time.Second)
	m.bob = m.talker("lyon", "bob")
	m.bob.awaitNotice("running")
	time.Sleep(time.Second)
}

func TestTranscriptWithAWrongClock(t *testing.T) {
	faults := map[string]func(m *skewedMeeting, offset time.Duration){
		"cut off": func(m *skewedMeeting, _ time.Duration) {
			m.setLinks("lyon", m.Net.Cut)
			time.Sleep(15 * time.Second)
		},
		"restarted while cut off": func(m *skewedMeeting, _ time.Duration) {
			m.setLinks("lyon", m.Net.Cut)
			time.Sleep(15 * time.Second)
			m.converse()
			m.restartLyon(0) // only its journal still knows the error
			time.Sleep(15 * time.Second)
			m.setLinks("lyon", m.Net.Heal)
			m.rejoin()
		},
		"restarted with the opposite error": func(m *skewedMeeting, offset time.Duration) {
			m.restartLyon(-offset)
			m.rejoin()
		},
		"two nodes left": func(m *skewedMeeting, offset time.Duration) {
			m.Kill("brest")
			time.Sleep(30 * time.Second)
			m.converse()
			m.restartLyon(offset)
			m.rejoin()
		},
	}
	for name, fault := range faults {
		for _, offset := range []time.Duration{2 * time.Minute, -2 * time.Minute} {
			t.Run(fmt.Sprint(name, " ", offset), func(t *testing.T) {
				fasttest.SkipShortUnlessFull(t)
				if offset < 0 {
					fasttest.OnlyIfFull(t)
				}
				synctest.Test(t, func(t *testing.T) {
					m := &skewedMeeting{speechCluster: startSpeechCluster(t, 36, nil, "paris", "lyon", "brest")}
					m.restartLyon(offset)
					m.ready(3)
					time.Sleep(15 * time.Second)
					m.ann, m.bob = m.talker("paris", "ann"), m.talker("lyon", "bob")
					started := time.Now()
					dispatch := m.transcribe("paris", `{"transcript":true}`)
					m.converse()
					fault(m, offset)
					m.converse()
					m.setLinks("lyon", m.Net.Heal)
					time.Sleep(30 * time.Second)
					m.stopTranscribing("paris", dispatch)

					doc := m.nextTranscript()
					checkSentences(t, doc, m.sentences)
					if doc.Started.Sub(started).Abs() > time.Second {
						t.Errorf("the transcript starts at %v, want %v", doc.Started, started)
					}
				})
			})
		}
	}
}
