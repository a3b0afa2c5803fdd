package minutes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"maille/node/transcribe/plaintext"
	"maille/node/transcribe/transcript"
)

// labels are the fixed texts of the document. They do not come from the model, so it cannot leave out the notice.
type labels struct{ title, summary, decisions, actions, none, notice, superseded, unreconciled, gaps string }

var translations = map[string]labels{
	"de": {
		"Protokoll", "Zusammenfassung", "Beschlüsse", "Aufgaben", "Keine.",
		"Maschinell aus einem automatischen Transkript erstellt. Der Text kann Fehler enthalten.",
		"Im Lauf der Sitzung aufgehoben", "Einige Beschlüsse wurden möglicherweise später aufgehoben.",
		"Nicht transkribierte Passagen, die hier fehlen:",
	},
	"en": {
		"Minutes", "Summary", "Decisions", "Actions", "None.",
		"Machine-written from an automatic transcript. This text may contain errors.",
		"Reversed during the meeting", "Some decisions may have been reversed later in the meeting.",
		"Passages that were not transcribed, and are missing here:",
	},
	"es": {
		"Acta", "Resumen", "Decisiones", "Acciones", "Ninguna.",
		"Texto redactado por una máquina a partir de una transcripción automática. Puede contener errores.",
		"Anulado durante la reunión", "Algunas decisiones pueden haberse anulado más tarde.",
		"Pasajes no transcritos, que faltan aquí:",
	},
	"fr": {
		"Compte rendu", "Résumé", "Décisions", "Actions", "Aucune.",
		"Rédigé par une machine à partir d’une transcription automatique. Ce texte peut contenir des erreurs.",
		"Annulé en cours de réunion", "Certaines décisions ont pu être annulées plus tard dans la réunion.",
		"Passages non transcrits, qui manquent ici :",
	},
	"it": {
		"Verbale", "Sintesi", "Decisioni", "Azioni", "Nessuna.",
		"Redatto da una macchina a partire da una trascrizione automatica. Il testo può contenere errori.",
		"Annullato durante la riunione", "Alcune decisioni potrebbero essere state annullate in seguito.",
		"Passaggi non trascritti, che qui mancano:",
	},
	"nl": {
		"Notulen", "Samenvatting", "Besluiten", "Actiepunten", "Geen.",
		"Machinaal opgesteld op basis van een automatisch transcript. De tekst kan fouten bevatten.",
		"Tijdens de vergadering herroepen", "Sommige besluiten zijn mogelijk later herroepen.",
		"Niet getranscribeerde passages, die hier ontbreken:",
	},
}

// Markdown returns the minutes as a document. Its headings are in English if there is no translation.
func (m Minutes) Markdown() []byte {
	l := cmp.Or(translations[m.Language], translations["en"])
	doc := fmt.Appendf(nil, "# %s\n\n> %s\n", l.title, l.notice)
	if m.Unreconciled {
		doc = fmt.Appendf(doc, ">\n> %s\n", l.unreconciled)
	}
	if len(m.Gaps) > 0 {
		doc = fmt.Appendf(doc, ">\n> %s %s\n", l.gaps, describeGaps(m.Gaps))
	}
	doc = fmt.Appendf(doc, "\n## %s\n\n%s\n", l.summary, plaintext.Markdown(m.Summary))
	section := func(heading string, items []string, times []transcript.Seconds) {
		doc = fmt.Appendf(doc, "\n## %s\n\n", heading)
		if len(items) == 0 {
			doc = fmt.Appendln(doc, l.none)
		}
		for i, text := range items {
			doc = fmt.Appendf(doc, "- %s (%s)\n", plaintext.Markdown(text), times[i].Clock())
		}
	}
	section(l.decisions, m.Decisions, m.DecisionTimes)
	section(l.actions, m.Actions, m.ActionTimes)
	if len(m.Superseded) > 0 {
		doc = fmt.Appendf(doc, "\n## %s\n\n", l.superseded)
	}
	for _, s := range m.Superseded {
		doc = fmt.Appendf(doc, "- %s (%s → %s)\n", plaintext.Markdown(s.Text), s.Time.Clock(), s.Until.Clock())
	}
	return doc
}

// describeGaps returns their number, and the times of the first and the last.
func describeGaps(gaps []transcript.Seconds) string {
	times := slices.Compact([]string{gaps[0].Clock(), gaps[len(gaps)-1].Clock()})
	return fmt.Sprintf("%d (%s)", len(gaps), strings.Join(times, " – "))
}
