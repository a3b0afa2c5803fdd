package agreement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func TestShownSentencesAreRestored(t *testing.T) {
	const first, second, third = "Le budget est voté.", "Passons à la cantine de l'école.", "Qui veut la parole ?"
	const all = first + " " + second + " " + third
	for _, tt := range []struct{ name, shown, final, want string }{
		{"the start", first + " " + second, second + " " + third, all},
		{"the middle", all, first + " " + third, all},
		{"the end", first + " " + second, first, first + " " + second},
		{"everything", "Oui,", "", "Oui,"},
		{"a gap", all, first + "||" + third, first + "|" + second + "|" + third},
		{"a stray word", all, first + " La. " + third, all},
		{"a correction stays", "Le but jet est vos thés, oui.", "Le budget est voté, oui.", "Le budget est voté, oui."},
		{"a stutter stays out", "Je je je vote contre", "Je vote contre.", "Je vote contre."},
		{"a repetition stays out", first + " Le budget est voté. " + third, first + " " + third, first + " " + third},
		{"nothing was shown", "", first + "|" + second, first + "|" + second},
		{"without spaces", "我们开始会议。请坐", "请坐。", "我们开始会议。 请坐。"},
	} {
		var text Text
		text.Commit(tt.shown)
		if got := strings.Join(text.Restore(strings.Split(tt.final, "|")), "|"); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestFinalTextAfterTheLastPreviewIsKeptToo(t *testing.T) {
	const preview = "Le but jet est vos thés ce soir. Qui"
	for final, want := range map[string]string{
		"Qui parle ?":                 "Le but jet est vos thés ce soir. Qui parle ?",
		"Passons à la cantine, donc.": "Le but jet est vos thés ce soir. Passons à la cantine, donc.",
		"Le budget était voté, soit.": "Le budget était voté, soit.",
	} {
		var text Text
		text.Propose(preview)
		text.Propose(preview)
		if got := text.Restore([]string{final}); got[0] != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Whichever sentences the final transcription omits, the result has each of them once and in order.
func TestNoShownSentenceIsLost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var text Text
		var all, final []string
		count := rapid.IntRange(1, 6).Draw(t, "sentences")
		shown := rapid.IntRange(0, count).Draw(t, "shown")
		for i := range count {
			var sentence []string
			for j := range rapid.IntRange(minLostWords, 9).Draw(t, "words") {
				sentence = append(sentence, fmt.Sprintf("s%dw%d", i, j))
			}
			all = append(all, sentence...)
			if i < shown {
				text.Commit(strings.Join(all, " "))
			}
			// The last shown sentence stays if others follow, which could otherwise be its correction.
			if i >= shown-1 && shown < count || rapid.Bool().Draw(t, "kept") {
				final = append(final, sentence...)
			}
		}
		if got := text.Restore([]string{strings.Join(final, " ")}); !slices.Equal(strings.Fields(got[0]), all) {
			t.Fatalf("got %q, want %q", got, all)
		}
	})
}
