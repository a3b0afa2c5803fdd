package drafting_test

import (
	"strings"
	"testing"

	"maille/node/minutes/drafting"
	"maille/node/minutes/minutescheck"
)

func TestGuidedModelPassesTheCheck(t *testing.T) {
	m, _ := drafting.WriteGuided(t, minutescheck.Lines(), func(excerpt string) string {
		for ending, text := range map[string]string{
			"au parc.": "la fête au parc", "adopté.": "budget de 800 € pour les affiches",
			"rejeté.":    "achat d'une sono",
			"septembre.": "ouvrir la bibliothèque le samedi", "Adopté.": "la fête au gymnase",
			"vendredi.": "Secrétaire: commander les affiches", "façon.": "réserver le gymnase",
			"mars.": "demander un devis",
		} {
			if strings.HasSuffix(excerpt, ending) {
				return text
			}
		}
		return "la cantine gratuite"
	})
	r := minutescheck.Score(m)
	if !r.Passed() || len(m.Superseded) != 1 || m.Language != "fr" || m.Summary != "Résumé" {
		t.Fatalf("%+v\n%+v", r, m)
	}
	if m.Actions[0] != "Secrétaire : commander les affiches" {
		t.Errorf("the owner is not named once: %q", m.Actions[0])
	}
}
