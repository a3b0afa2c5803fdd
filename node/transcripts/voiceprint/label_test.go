package voiceprint

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	transcribepb "maille/proto/transcribe"

	"maille/bench/fasttest"
)

// meeting invents voice prints.
type meeting struct {
	random *rand.Rand
	// The similarities of the voice prints of one person, and of different people.
	same, different float64
	utterances      []*transcribepb.Utterance
}

func newMeeting() *meeting {
	return &meeting{random: rand.New(rand.NewPCG(1, 2)), same: 0.8, different: 0.5}
}

func (m *meeting) embedding(person int) []byte {
	common, own := rand.New(rand.NewPCG(0, 1)), rand.New(rand.NewPCG(uint64(person), 0))
	embedding := make([]byte, dimensions/2)
	for i := range dimensions {
		x := math.Sqrt(m.different)*common.NormFloat64() + math.Sqrt(m.same-m.different)*own.NormFloat64() +
			math.Sqrt(1-m.same)*m.random.NormFloat64()
		embedding[i/2] = embedding[i/2]<<4 | byte(int8(max(-7, min(math.Round(2.5*x), 7))))&15
	}
	return embedding
}

func (m *meeting) countVoices() int {
	voices := make(map[string]bool)
	for _, u := range Label(m.utterances) {
		for _, turn := range u.Turns {
			voices[turn.Voice] = true
		}
	}
	return len(voices)
}

// say adds an utterance with a turn of 3 s for each person. A turn's text is its person.
func (m *meeting) say(identity string, people ...int) *transcribepb.Utterance {
	at := int64(len(m.utterances)) * 60_000
	u := &transcribepb.Utterance{Id: fmt.Sprint("SG_", len(m.utterances)), Identity: identity, StartMs: at}
	for _, person := range people {
		u.Turns = append(u.Turns, &transcribepb.Turn{
			StartMs: at, EndMs: at + 3000, Text: fmt.Sprint(person),
			Print: &transcribepb.VoicePrint{Embedding: m.embedding(person), DurationMs: 3000, Speaker: uint32(person)},
		})
		at += 3000
	}
	m.utterances = append(m.utterances, u)
	return u
}

func TestVoicesKeepTheirLabelsThroughALongMeeting(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	m := newMeeting()
	m.say("chamber", 12, 12, 12) // only speaks at the start and the end
	for range 3 * batchSize {
		m.say("chamber", m.random.IntN(12), m.random.IntN(12))
	}
	m.say("chamber", 12)
	m.say("annex", 0)
	voices, people := make(map[string]string), make(map[string]string)
	for _, u := range Label(m.utterances) {
		for _, turn := range u.Turns {
			person := u.Identity + strings.Fields(turn.Text)[0]
			if voices[person] == "" && people[turn.Voice] == "" {
				voices[person], people[turn.Voice] = turn.Voice, person
			}
			if turn.Voice == "" || voices[person] != turn.Voice || turn.Print != nil {
				t.Fatalf("%s has the voice %q, but %s is %v", person, voices[person], u.Id, turn)
			}
		}
	}
}

func TestOutliersOfALongMeetingGetNoVoiceOfTheirOwn(t *testing.T) {
	m := newMeeting()
	for i := range 200 {
		m.say("chamber", i%2)
		if i%20 == 0 {
			m.say("chamber", 100+i)
		}
	}
	if got := m.countVoices(); got != 2 {
		t.Errorf("got %d voices", got)
	}
}

func TestThresholdFollowsTheMicrophone(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for name, tt := range map[string]struct {
		same, different float64
		people          int
	}{
		"one distant speaker":           {0.72, 0.5, 1},
		"one speaker in clear audio":    {0.95, 0.74, 1},
		"similar voices in clear audio": {0.95, 0.74, 3},
	} {
		m := newMeeting()
		m.same, m.different = tt.same, tt.different
		for i := range 2 * batchSize {
			m.say("chamber", i%tt.people, i%tt.people)
		}
		if got := m.countVoices(); got != tt.people {
			t.Errorf("%s: got %d voices", name, got)
		}
	}
}

func TestOnlyAClearVoicePrintSplitsASentence(t *testing.T) {
	for name, tt := range map[string]struct {
		durationMs, speaker uint32
		turns               int
	}{
		"short":                              {200, 1, 1},
		"long":                               {1500, 1, 3},
		"short, but the segmentation agrees": {200, 2, 3},
	} {
		m := newMeeting()
		p := m.say("chamber", 1, 2, 1).Turns[1].Print
		p.DurationMs, p.Speaker = tt.durationMs, tt.speaker
		for range 5 {
			m.say("chamber", 1, 2)
		}
		if got := len(Label(m.utterances)[0].Turns); got != tt.turns {
			t.Errorf("%s: got %d turns, want %d", name, got, tt.turns)
		}
	}
}

func TestASpeakerKeepsTheTurnDuringAShortPause(t *testing.T) {
	const noise, gap = transcribepb.Utterance_TRANSCRIBED, transcribepb.Utterance_ENDED
	for name, tt := range map[string]struct {
		next            int
		between         transcribepb.Utterance_State
		pauseMs, keptMs int64
	}{
		"short pause":     {1, noise, maxPauseMs, maxPauseMs},
		"long pause":      {1, noise, maxPauseMs + 1, 0},
		"another speaker": {2, noise, maxPauseMs, 0},
		"missing speech":  {1, gap, maxPauseMs, 0},
	} {
		m := newMeeting()
		end := m.say("chamber", 1).Turns[0].EndMs
		between, next := m.say("chamber"), m.say("chamber", tt.next)
		between.State, between.StartMs = tt.between, end
		next.StartMs, next.Turns[0].StartMs = end+tt.pauseMs, end+tt.pauseMs
		if got := Label(m.utterances)[0].Turns[0].EndMs - end; got != tt.keptMs {
			t.Errorf("%s: the turn has grown by %d ms, want %d", name, got, tt.keptMs)
		}
	}
}

func TestTurnsOfOneVoiceAreJoined(t *testing.T) {
	m := newMeeting()
	u := m.say("chamber", 1, 1, 3, 2, 4, 2)
	u.Turns[2].Print.Embedding = nil
	u.Turns[4].Print, u.Turns[4].Missing = nil, true
	m.say("chamber", 1).Turns[0].Print.Embedding = make([]byte, dimensions/2) // invalid
	var got []string
	for _, turn := range Label(m.utterances)[0].Turns {
		got = append(got, fmt.Sprintf("%d-%d %s %s", turn.StartMs/1000, turn.EndMs/1000, turn.Voice, turn.Text))
	}
	want := []string{"0-9 SG_0/1 1 1 3", "9-12 SG_0/2 2", "12-15  4", "15-18 SG_0/2 2"}
	if !slices.Equal(got, want) || len(u.Turns) != 6 || u.Turns[0].Print == nil {
		t.Errorf("got %q, want %q; the argument is now %v", got, want, u)
	}
}

func TestEveryNodeGivesTheSameLabels(t *testing.T) {
	m := newMeeting()
	for range 30 {
		m.say("chamber", m.random.IntN(4))
	}
	want := Label(m.utterances)
	slices.Reverse(m.utterances)
	got := Label(m.utterances)
	slices.Reverse(got)
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
}
