package document

import (
	"fmt"
	"strings"
	"time"
)

// Meeting is what a document says about its meeting. Each field may be empty.
type Meeting struct {
	Title        string
	Started      time.Time // in the readers' time zone
	Participants []string
}

// locale has a date format whose operands are the day, month, year, time and zone.
type locale struct{ date, participants, months string }

var locales = map[string]locale{
	"de": {
		"%d. %s %d, %s Uhr (%s)", "Teilnehmende:",
		"Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
	},
	"en": {
		"%d %s %d, %s (%s)", "Participants:",
		"January February March April May June July August September October November December",
	},
	"es": {
		"%d de %s de %d, %s (%s)", "Participantes:",
		"enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
	},
	"fr": {
		"%d %s %d à %s (%s)", "Participants :",
		"janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
	},
	"it": {
		"%d %s %d, ore %s (%s)", "Partecipanti:",
		"gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
	},
	"nl": {
		"%d %s %d, %s uur (%s)", "Deelnemers:",
		"januari februari maart april mei juni juli augustus september oktober november december",
	},
}

// New starts a document with its name, such as "Minutes", and its meeting. An unknown language is replaced by English.
func New(language, name string, m Meeting) *Document {
	if locales[language] == (locale{}) {
		language = "en"
	}
	d, l := &Document{Language: language}, locales[language]
	d.Add(Title, name)
	if m.Title != "" {
		d.Continue(Plain, "– "+m.Title)
	}
	if !m.Started.IsZero() {
		d.Add(Body, d.Date(m.Started))
	}
	if len(m.Participants) > 0 {
		d.Add(Body)
		d.Continue(Bold, l.participants)
		d.Continue(Plain, strings.Join(m.Participants, ", "))
	}
	return d
}

// Date returns a date and a time of day in the document's language.
func (d *Document) Date(t time.Time) string {
	l := locales[d.Language]
	month := strings.Fields(l.months)[t.Month()-1]
	date := fmt.Sprintf(l.date, t.Day(), month, t.Year(), t.Format("15:04"), t.Format("MST"))
	if d.Language == "fr" && t.Day() == 1 {
		return "1er" + date[1:]
	}
	return date
}
