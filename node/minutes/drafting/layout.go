package drafting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"maille/node/document"
	"maille/node/transcripts/transcript"
)

// labels are the fixed texts of the document. They do not come from the model, so it cannot leave out the notice.
type labels struct {
	title, summary, decisions, actions, none, notice, superseded, unreconciled, gaps, approved string
	unconfirmed, noSummary                                                                     string
}

var translations = map[string]labels{
	"de": {
		"Protokoll", "Zusammenfassung", "Beschlüsse", "Aufgaben", "Keine.",
		"Maschinell aus einem automatischen Transkript erstellt. Der Text kann Fehler enthalten.",
		"Im Lauf der Sitzung aufgehoben", "Einige Beschlüsse wurden möglicherweise später aufgehoben.",
		"Nicht transkribierte Passagen, die hier fehlen:",
		"Aus einem automatischen Transkript erstellt, geprüft und genehmigt.",
		"Ergebnis nicht bestätigt", "Keine Zusammenfassung.",
	},
	"en": {
		"Minutes", "Summary", "Decisions", "Actions", "None.",
		"Machine-written from an automatic transcript. This text may contain errors.",
		"Reversed during the meeting", "Some decisions may have been reversed later in the meeting.",
		"Passages that were not transcribed, and are missing here:",
		"Drafted from an automatic transcript, then reviewed and approved.",
		"Outcome not confirmed", "No summary.",
	},
	"es": {
		"Acta", "Resumen", "Decisiones", "Acciones", "Ninguna.",
		"Texto redactado por una máquina a partir de una transcripción automática. Puede contener errores.",
		"Anulado durante la reunión", "Algunas decisiones pueden haberse anulado más tarde.",
		"Pasajes no transcritos, que faltan aquí:",
		"Redactada a partir de una transcripción automática, revisada y aprobada.",
		"Resultado sin confirmar", "Sin resumen.",
	},
	"fr": {
		"Compte rendu", "Résumé", "Décisions", "Actions", "Aucune.",
		"Rédigé par une machine à partir d’une transcription automatique. Ce texte peut contenir des erreurs.",
		"Annulé en cours de réunion", "Certaines décisions ont pu être annulées plus tard dans la réunion.",
		"Passages non transcrits, qui manquent ici :",
		"Établi à partir d’une transcription automatique, relu et approuvé.",
		"Résultat non confirmé", "Pas de résumé.",
	},
	"it": {
		"Verbale", "Sintesi", "Decisioni", "Azioni", "Nessuna.",
		"Redatto da una macchina a partire da una trascrizione automatica. Il testo può contenere errori.",
		"Annullato durante la riunione", "Alcune decisioni potrebbero essere state annullate in seguito.",
		"Passaggi non trascritti, che qui mancano:",
		"Redatto a partire da una trascrizione automatica, rivisto e approvato.",
		"Esito non confermato", "Nessuna sintesi.",
	},
	"nl": {
		"Notulen", "Samenvatting", "Besluiten", "Actiepunten", "Geen.",
		"Machinaal opgesteld op basis van een automatisch transcript. De tekst kan fouten bevatten.",
		"Tijdens de vergadering herroepen", "Sommige besluiten zijn mogelijk later herroepen.",
		"Niet getranscribeerde passages, die hier ontbreken:",
		"Opgesteld op basis van een automatisch transcript, nagelezen en goedgekeurd.",
		"Uitkomst niet bevestigd", "Geen samenvatting.",
	},
}

// labelsFor falls back to English.
func labelsFor(language string) labels { return cmp.Or(translations[language], translations["en"]) }

// labelled puts a label before a text. Either can be empty.
func labelled(language, label, text string) string {
	switch {
	case label == "" || text == "":
		return label + text
	case language == "fr":
		return label + " : " + text
	}
	return label + ": " + text
}

// Layout returns the minutes for reading.
func (m *Minutes) Layout(meeting document.Meeting) *document.Document {
	l := labelsFor(m.Language)
	meeting.Participants = m.Participants
	d := document.New(m.Language, l.title, meeting)
	if m.Approved {
		l.notice = l.approved
	}
	d.Add(document.Notice, l.notice)
	if m.Unreconciled {
		d.Add(document.Notice, l.unreconciled)
	}
	if len(m.Gaps) > 0 {
		d.Add(document.Notice, l.gaps, describeGaps(m.Gaps))
	}
	d.Add(document.Heading, l.summary)
	for paragraph := range strings.Lines(m.Summary) {
		d.Add(document.Body, paragraph)
	}
	if len(m.SummaryUnmatched) > 0 {
		d.Continue(document.Bold, Evidence{Doubt: Unmatched, Unmatched: m.SummaryUnmatched}.DescribeDoubt(m.Language))
	}
	section := func(heading string, items []Item) {
		d.Add(document.Heading, heading)
		if len(items) == 0 {
			d.Add(document.Body, l.none)
		}
		for _, item := range items {
			d.Add(document.Item, item.Text)
			if item.Time != 0 {
				d.Continue(document.Plain, "("+item.Time.Clock()+")")
			}
			if item.Doubt != "" {
				d.Continue(document.Bold, item.DescribeDoubt(m.Language))
			}
		}
	}
	d.AddVotes(m.Votes)
	section(l.decisions, m.DecisionItems())
	section(l.actions, m.ActionItems())
	if len(m.Superseded) > 0 {
		d.Add(document.Heading, l.superseded)
	}
	for _, s := range m.Superseded {
		d.Add(document.Item, s.Text, fmt.Sprintf("(%s → %s)", s.Time.Clock(), s.Until.Clock()))
	}
	return d
}

// describeGaps returns their number, and the times of the first and the last.
func describeGaps(gaps []transcript.Seconds) string {
	times := slices.Compact([]string{gaps[0].Clock(), gaps[len(gaps)-1].Clock()})
	return fmt.Sprintf("%d (%s)", len(gaps), strings.Join(times, " – "))
}

// doubtLabels start with the same words in each language, so that a clerk can search for them.
var doubtLabels = map[string]struct{ noPassage, unmatched, other string }{
	"de": {
		"Zu prüfen: Passage nicht gefunden.", "Zu prüfen, nicht im Transkript: %s.",
		"Zu prüfen: Die Passage sagt das möglicherweise nicht.",
	},
	"en": {
		"To review: passage not found.", "To review, not in the transcript: %s.",
		"To review: the passage may not say this.",
	},
	"es": {
		"Por revisar: pasaje no encontrado.", "Por revisar, no figura en la transcripción: %s.",
		"Por revisar: puede que el pasaje no diga esto.",
	},
	"fr": {
		"À vérifier : passage introuvable.", "À vérifier, absent de la transcription : %s.",
		"À vérifier : le passage ne dit peut-être pas cela.",
	},
	"it": {
		"Da verificare: passaggio non trovato.", "Da verificare, assente dalla trascrizione: %s.",
		"Da verificare: il passaggio potrebbe non dirlo.",
	},
	"nl": {
		"Te controleren: passage niet gevonden.", "Te controleren, niet in het transcript: %s.",
		"Te controleren: de passage zegt dit mogelijk niet.",
	},
}

// DescribeDoubt tells a reader why the item needs a review. It falls back to English.
func (e Evidence) DescribeDoubt(language string) string {
	l := cmp.Or(doubtLabels[language], doubtLabels["en"])
	switch e.Doubt {
	case NoPassage:
		return l.noPassage
	case Unmatched:
		return fmt.Sprintf(l.unmatched, strings.Join(e.Unmatched, " · "))
	}
	return l.other
}
