package subtitles

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"maille/node/document"
	"maille/proto/livekit"
)

const (
	// maxPromptSize is about the 224 tokens that Whisper reads, in bytes.
	maxPromptSize  = 600
	promptNameSize = 60
	promptInterval = 10 * time.Second
)

// promptOf lists the vocabulary and the participants' names, so that the speech server spells them correctly. Those
// who publish a track come first. Names are reduced to words, because servers interpret control tokens in a prompt.
func promptOf(vocabulary []string, participants []*livekit.ParticipantInfo) string {
	terms := slices.Clone(vocabulary)
	size := len(strings.Join(terms, ", "))
	for _, publishes := range []bool{true, false} {
		for _, p := range participants {
			if len(p.Tracks) > 0 != publishes {
				continue
			}
			name := document.Line(strings.Map(wordCharacter, p.Name), promptNameSize)
			if name != "" && size+len(", ")+len(name) <= maxPromptSize && !slices.Contains(terms, name) {
				terms, size = append(terms, name), size+len(", ")+len(name)
			}
		}
	}
	return strings.Join(terms, ", ")
}

func wordCharacter(r rune) rune {
	if unicode.In(r, unicode.Letter, unicode.Mark) || strings.ContainsRune("-'’", r) {
		return r
	}
	return ' '
}

func (n *session) updatePrompt(now time.Time) {
	if now.Sub(n.promptAt) < promptInterval {
		return
	}
	participants, _ := n.room.TranscribedParticipants() // run notices a closed room
	n.prompt, n.promptAt = promptOf(n.service.cfg.Vocabulary, participants), now
}
