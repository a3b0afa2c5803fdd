package voiceprint

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	transcribepb "maille/proto/transcribe"
)

// meeting invents voice prints. Like real ones, those of different people have a similarity of about 0.5, and those of
// one person about 0.8.
type meeting struct {
	random     *rand.Rand
	utterances []*transcribepb.Utterance
}

func newMeeting() *meeting { return &meeting{random: rand.New(rand.NewPCG(1, 2))} }

// say adds an utterance with a turn of 3 s for each person. A turn's text is its person.
func (m *meeting) say(identity string, people ...int) *transcribepb.Utterance {
	at := int64(len(m.utterances)) * 60_000
	u := &transcribepb.Utterance{Id: fmt.Sprint("SG_", len(m.utterances)), Identity: identity, StartMs: at}
	for _, person := range people {
		own, embedding := rand.New(rand.NewPCG(uint64(person), 0)), make([]byte, dimensions)
		for i := range embedding {
			embedding[i] = byte(120*(own.IntN(3)/2) + 100*(m.random.IntN(6)/5))
		}
		u.Turns = append(u.Turns, &transcribepb.Turn{
			StartMs: at, EndMs: at + 3000, Text: fmt.Sprint(person),
			Print: &transcribepb.VoicePrint{Embedding: embedding, DurationMs: 3000, Speaker: uint32(person)},
		})
		at += 3000
	}
	m.utterances = append(m.utterances, u)
	return u
}

func TestVoicesKeepTheirLabelsThroughALongMeeting(t *testing.T) {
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
	voices := make(map[string]bool)
	for _, u := range Label(m.utterances) {
		voices[u.Turns[0].Voice] = true
	}
	if len(voices) != 2 {
		t.Errorf("got %v", voices)
	}
}

func TestTurnsOfOneVoiceAreJoined(t *testing.T) {
	m := newMeeting()
	u := m.say("chamber", 1, 1, 3, 2, 4, 2)
	u.Turns[2].Print.Embedding = nil
	u.Turns[4].Print, u.Turns[4].Missing = nil, true
	m.say("chamber", 1).Turns[0].Print.Embedding = make([]byte, dimensions) // invalid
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
