package engine

import (
	"slices"
	"testing"

	"maille/node/subtitles/asr"
)

func wantPassage(t *testing.T, e *Engine, requests []asr.Request, want ...string) {
	t.Helper()
	results, err := e.TranscribePassage(t.Context(), requests)
	var got []string
	for _, r := range results {
		got = append(got, describe(r))
	}
	if !slices.Equal(got, want) || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// Canary's own times are far too early, Parakeet writes English, and the second utterance is a noise.
func TestWordsReturnToTheirUtterance(t *testing.T) {
	shown := func(text string) asr.Request {
		return asr.Request{Audio: audio(3), Progress: draft{words: said(text, 0.5, 0)}}
	}
	speech := answer{Speech: heard(0.5, 3, 1)}
	e := scripted(speech, answer{}, speech, answer{
		Words: said("Il y a eu un amendement supplémentaire.", 0, 0), Verbatim: said("There was a change.", 4, 0),
	})
	wantPassage(t, e, []asr.Request{shown("Il y a eu."), shown("Merci."), shown("Un abondement supplémentaire.")},
		"0-3 Il y a eu", "", "0-3 un amendement supplémentaire.")
}

func TestMisplacedWordsAreTranscribedSeparately(t *testing.T) {
	speech, text := answer{Speech: heard(0, 1, 1)}, func(s string) answer { return answer{Words: said(s, 0, 0)} }
	e := scripted(speech, speech, text("7 4"), speech, text("Sept."), speech, text("Quatre."))
	requests := []asr.Request{{Audio: audio(1)}, {Audio: audio(1), Progress: draft{words: said("Quatre.", 0, 0)}}}
	wantPassage(t, e, requests, "0-1 Sept.", "0-1 Quatre.")
}

// Parakeet skips the first utterance, and its first "oui" pulls that utterance's words into the second.
func TestSkippedUtteranceIsNotRepeated(t *testing.T) {
	const first, second = "Oui, je viens de Québec.", "Oui, puisque tout va bien."
	speech, text := answer{Speech: heard(0.5, 3, 1)}, func(s string) answer { return answer{Words: said(s, 0.5, 0)} }
	both := answer{Words: said(first+" "+second, 0.5, 0), Verbatim: said("Oui oui puisque tout va bien.", 3.5, 0)}
	e := scripted(speech, speech, both, speech, text(first), speech, text(second))
	wantPassage(t, e, []asr.Request{
		{Audio: audio(3), Progress: draft{words: said(first, 0.5, 0)}},
		{Audio: audio(3), Progress: draft{words: said(second, 0.5, 0)}},
	}, "0-3 "+first, "0-3 "+second)
}

func TestTurnsChangeBetweenSentences(t *testing.T) {
	e := scripted(answer{Speech: heard(1, 4, 1), Turns: []turn{
		{span: span{0, 2.2}, Print: []byte("A")},
		{span: span{2.2, 2.4}, Print: []byte("B")},
		{span: span{2.4, 3.7}, Print: []byte("C")},
		{span: span{3.7, 6}, Print: []byte("D")},
	}}, answer{Words: said("Qui vote ici? Pas moi. Non.", 1, 0)})
	wantPassage(t, e, []asr.Request{{Audio: audio(6), VoicePrints: true}},
		"0-2.4 Qui vote ici?A|2.4-3.7 Pas moi.C|3.7-6 Non.D")
}

func TestVerbatimAmendsTheText(t *testing.T) {
	for _, tt := range []struct{ name, canary, parakeet, shown, want string }{
		{"an aside", "Il faut le voter.", "il faut tu vois le euh voter", "", "Il faut tu vois le voter."},
		{"an end", "On peut voter. Qui vient?", "on peut voter quoi qui vient", "", "On peut voter quoi. Qui vient?"},
		{"a start", "On peut voter.", "écoutez on peut voter", "", "Écoutez on peut voter."},
		{"a short sentence", "On vote. Qui vient?", "On vote. Bien. Qui vient?", "", "On vote. Bien. Qui vient?"},
		{"a new sentence", "Oui, on vote.", "Oui. Alors on vote.", "", "Oui. Alors on vote."},
		{"an added ne", "Je ne sais pas, il n'y a rien.", "je sais pas il y a rien", "", "Je sais pas, il y a rien."},
		{"a ne that matters", "Il n'y en a plus.", "il y en a plus", "", "Il n'y en a plus."},
		{"Parakeet omits", "Je suis contre ce texte.", "je suis", "", "Je suis contre ce texte."},
		{"English", "Le budget, Paris.", "Le budget for the city of Paris", "", "Le budget, Paris."},
		{"an English word", "Il faut le voter.", "Il faut le vote.", "Il faut le voter.", "Il faut le voter."},
		{"two against one", "Il faut le voler.", "il faut le voter", "Il faut le voter", "Il faut le voter."},
	} {
		got := textOf(passage{shown: said(tt.shown, 0, 0)}.words(answer{
			Language: "fr", Words: said(tt.canary, 0, 0), Verbatim: said(tt.parakeet, 0, 0),
		}))
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
