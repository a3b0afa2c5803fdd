package transcript

import (
	"fmt"

	"maille/node/document"
	"maille/node/util/languages"
)

const (
	// maxLineSize exceeds any name or utterance, in bytes.
	maxLineSize = 4096
	// paragraphDuration is how long one speaker's segments are joined under one timestamp.
	paragraphDuration Seconds = 60
)

type wording struct{ language, title, notice, approved, gap, truncated string }

func (d *Document) wording() wording {
	if languages.Code(d.Language) == "fr" {
		return wording{
			"fr", "Transcription", "Transcription automatique, qui peut contenir des erreurs.",
			"Transcription automatique, relue et approuvée.", "(passage non transcrit)",
			"La suite manque : la taille maximale est atteinte.",
		}
	}
	return wording{
		"en", "Transcript", "Transcribed by a machine. It may contain errors.",
		"Transcribed by a machine, then reviewed and approved.", "(not transcribed)",
		"The rest is missing: the size limit was reached.",
	}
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

// Layout returns the transcript for reading, with a paragraph for each turn. The participants are its speakers.
func (d *Document) Layout(m document.Meeting) *document.Document {
	words := d.wording()
	m.Participants = d.Speakers()
	out := document.New(words.language, words.title, m)
	if d.Approved {
		words.notice = words.approved
	}
	out.Add(document.Notice, words.notice)
	var first Segment // of the current paragraph
	for i, s := range d.Segments {
		other := s.Label() != first.Label() || s.Identity != first.Identity && s.Identity != "" && first.Identity != ""
		if i == 0 || other || s.Start-first.Start > paragraphDuration {
			first = s
			out.Add(document.Body)
			out.Continue(document.Bold, s.Label())
			out.Continue(document.Plain, "("+s.Start.Clock()+")"+words.colon())
		}
		if s.Missing {
			out.Continue(document.Italic, words.gap)
		} else {
			out.Continue(document.Plain, s.Text)
		}
	}
	if d.Truncated {
		out.Add(document.Notice, words.truncated)
	}
	return out
}

func (w wording) colon() string {
	if w.language == "fr" {
		return " :"
	}
	return ":"
}
