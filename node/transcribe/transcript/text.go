package transcript

import (
	"bytes"
	"fmt"
	"strings"

	"maille/node/transcribe/plaintext"
)

const (
	// maxLineSize exceeds any name or utterance, in bytes.
	maxLineSize = 4096
	// paragraphDuration is how long one speaker's segments are joined under one timestamp.
	paragraphDuration Seconds = 60
)

type wording struct{ title, notice, gap, truncated string }

func (d *Document) wording() wording {
	if base, _, _ := strings.Cut(strings.ToLower(d.Language), "-"); base == "fr" {
		return wording{"Transcription", "Transcription automatique, qui peut contenir des erreurs.", "(passage non transcrit)", "La suite manque : la taille maximale est atteinte."}
	}
	return wording{"Transcript", "Transcribed by a machine. It may contain errors.", "(not transcribed)", "The rest is missing: the size limit was reached."}
}

func (w wording) textOf(s Segment) string {
	if s.Missing {
		return w.gap
	}
	return s.Text
}

// Label names the speaker.
func (s Segment) Label() string {
	if s.Speaker != "" {
		return s.Name + " (" + s.Speaker + ")"
	}
	return s.Name
}

// Clock formats a time as hours, minutes and seconds.
func (s Seconds) Clock() string {
	sign, n := "", s.milliseconds()/1000
	if n < 0 {
		sign, n = "-", -n
	}
	return fmt.Sprintf("%s%02d:%02d:%02d", sign, n/3600, n/60%60, n%60)
}

// Markdown returns the transcript for reading, with a paragraph for each turn.
func (d *Document) Markdown() []byte {
	escape := func(s string) string { return plaintext.Markdown(plaintext.Line(s, maxLineSize)) }
	b, words := new(bytes.Buffer), d.wording()
	fmt.Fprintf(b, "# %s\n\n%s, %s\n\n*%s*", words.title, escape(d.Room), d.Started.Format("2006-01-02 15:04 MST"), words.notice)
	var first Segment // of the current paragraph
	for i, s := range d.Segments {
		if i == 0 || s.Identity != first.Identity || s.Label() != first.Label() || s.Start-first.Start > paragraphDuration {
			first = s
			fmt.Fprintf(b, "\n\n**%s** (%s):", escape(s.Label()), s.Start.Clock())
		}
		if s.Missing {
			fmt.Fprintf(b, " *%s*", words.gap)
		} else {
			b.WriteString(" " + escape(s.Text))
		}
	}
	if d.Truncated {
		fmt.Fprintf(b, "\n\n*%s*", words.truncated)
	}
	return append(b.Bytes(), '\n')
}
