package minutes

import (
	"cmp"
	"fmt"

	"maille/node/transcribe/plaintext"
)

// labels are the fixed texts of the document. They do not come from the model, so it cannot leave out the notice.
type labels struct{ title, summary, decisions, actions, none, notice string }

var translations = map[string]labels{
	"de": {
		"Protokoll", "Zusammenfassung", "Beschlüsse", "Aufgaben", "Keine.",
		"Maschinell aus einem automatischen Transkript erstellt. Der Text kann Fehler enthalten.",
	},
	"en": {
		"Minutes", "Summary", "Decisions", "Actions", "None.",
		"Machine-written from an automatic transcript. This text may contain errors.",
	},
	"es": {
		"Acta", "Resumen", "Decisiones", "Acciones", "Ninguna.",
		"Texto redactado por una máquina a partir de una transcripción automática. Puede contener errores.",
	},
	"fr": {
		"Compte rendu", "Résumé", "Décisions", "Actions", "Aucune.",
		"Rédigé par une machine à partir d’une transcription automatique. Ce texte peut contenir des erreurs.",
	},
	"it": {
		"Verbale", "Sintesi", "Decisioni", "Azioni", "Nessuna.",
		"Redatto da una macchina a partire da una trascrizione automatica. Il testo può contenere errori.",
	},
	"nl": {
		"Notulen", "Samenvatting", "Besluiten", "Actiepunten", "Geen.",
		"Machinaal opgesteld op basis van een automatisch transcript. De tekst kan fouten bevatten.",
	},
}

// Markdown returns the minutes as a document. Its headings are in English if there is no translation.
func (m Minutes) Markdown() []byte {
	l := cmp.Or(translations[m.Language], translations["en"])
	doc := fmt.Appendf(nil, "# %s\n\n> %s\n\n## %s\n\n%s\n", l.title, l.notice, l.summary, plaintext.Markdown(m.Summary))
	list := func(heading string, items []string) {
		doc = fmt.Appendf(doc, "\n## %s\n\n", heading)
		if len(items) == 0 {
			doc = fmt.Appendln(doc, l.none)
		}
		for _, item := range items {
			doc = fmt.Appendln(doc, "-", plaintext.Markdown(item))
		}
	}
	list(l.decisions, m.Decisions)
	list(l.actions, m.Actions)
	return doc
}
