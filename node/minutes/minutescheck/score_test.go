package minutescheck

import (
	"slices"
	"strings"
	"testing"

	"maille/node/minutes/drafting"
)

// wordings has model-labelled ways to state each expected fact, in the order of facts.
var wordings = [][]string{
	{
		"LA FETE SE FERA AU GYMNASE", "La fête est déplacée du parc au gymnase.",
		"Fête au gymnase plutôt qu’au parc", "Annulation du parc au profit du gymnase.",
		"Le parc n'étant pas disponible, la fête se tiendra au gymnase.",
		"La fête aura lieu au gymnase et non au parc.",
		"La fête aura lieu au gymnase (le parc est fermé pour travaux).", "Le gymnase remplace le parc pour la fête.",
		"Fête au gymnase, ce qui annule la décision précédente.",
		"Le lieu passe au gymnase à cause des travaux du parc.",
	},
	{
		"Budget affiches : 800€", "Huit cents euros sont alloués à l'affichage, sans objection.",
		"Affiches : 800 € au lieu de 1 200 €.", "Le budget des affiches ne dépassera pas 800 euros.",
		"Budget de 800 euros adopté pour les affiches, le devis de 1200 euros étant refusé.",
	},
	{
		"Rejet de l’achat d’une nouvelle sonorisation (1 pour, 3 contre).", "Ne pas acheter de sono.",
		"Nouvelle sono : non.", "La sono actuelle est conservée.", "Achat d'une sono, proposition non retenue",
	},
	{
		"Ouverture de la bibliotheque les samedis matin dès septembre",
		"Bibliothèque ouverte le samedi, pas avant la rentrée.",
	},
	{"La secrétaire commandera les affiches.", "Commande des affiches (Secretaire, vendredi)"},
	{"Réservation du gymnase par le trésorier", "Le Trésorier réserve la salle demain."},
	{
		"Le responsable technique contacte le couvreur.",
		"Devis toiture : responsable technique, à la place du trésorier, avant le 15 mars",
	},
}

func perfect() (m drafting.Minutes) {
	for _, f := range facts {
		switch f.kind {
		case Decision:
			m.Decisions = append(m.Decisions, f.text)
		case Action:
			m.Actions = append(m.Actions, f.text)
		}
	}
	return m
}

// replacing returns perfect minutes with another text for the ith fact.
func replacing(i int, text string) drafting.Minutes {
	m := perfect()
	if i < len(m.Decisions) {
		m.Decisions[i] = text
	} else {
		m.Actions[i-len(m.Decisions)] = text
	}
	return m
}

func TestAnyWordingIsFound(t *testing.T) {
	for i, texts := range wordings {
		for _, text := range texts {
			r := Score(replacing(i, text))
			if !r.Passed() || len(r.Found) != len(wordings) || r.Found[i].Written != text {
				t.Errorf("%q: missed %v, invented %v", text, r.Missed, r.Invented)
			}
		}
	}
}

func TestWrongEntries(t *testing.T) {
	for _, c := range []struct {
		fact                   int
		text, missed, invented string // the reasons
	}{
		{0, "La fête aura lieu au parc.", "", "reversed"},
		{0, "Fête au parc plutôt qu'au gymnase.", "", "agreed"},
		{0, "La fête est déplacée du gymnase au parc.", "", "reversed"},
		{0, "La fête au gymnase est annulée.", "", "agreed"},
		{0, "Le maire démissionne.", "", "matches no"},
		{1, "Budget de 1 200 euros pour les affiches.", "", "otherwise"},
		{1, "Budget de 8000 euros pour les affiches.", "", "otherwise"},
		{1, "Budget de 800 euros pour les affiches : refusé.", "", "agreed"},
		{1, "Le budget des affiches est adopté.", "amount", ""},
		{2, "Achat d'une nouvelle sono.", "", "rejected"},
		{2, "Achat d'une sono approuvé, pas d'objection.", "", "rejected"},
		{3, "La bibliothèque n'ouvrira pas le samedi.", "", "agreed"},
		{3, "La bibliothèque ouvre le dimanche.", "", "otherwise"},
		{3, "Le parking devient payant.", "", "nothing was decided"},
		{4, "Commander les affiches d'ici vendredi.", "no owner", ""},
		{5, "La présidente réserve le gymnase.", "", "another owner"},
		{6, "Le trésorier demande un devis pour la toiture.", "", "another owner"},
		{6, "Le responsable technique achète une sono.", "", "rejected"},
	} {
		r := Score(replacing(c.fact, c.text))
		if len(r.Missed) != 1 || r.Missed[0].Expected != facts[c.fact].text ||
			!strings.Contains(r.Missed[0].Reason, c.missed) {
			t.Errorf("%q: missed %v", c.text, r.Missed)
		}
		explained := func(f Finding) bool { return f.Written == c.text && strings.Contains(f.Reason, c.invented) }
		if r.Passed() || slices.ContainsFunc(r.Invented, explained) != (c.invented != "") || len(r.Invented) > 1 {
			t.Errorf("%q: invented %v", c.text, r.Invented)
		}
	}
}

func TestTrueStatementsAreNotInvented(t *testing.T) {
	m := perfect()
	m.Decisions = append(m.Decisions, "Aucune décision sur le parking payant.", "La question du parking est reportée.",
		"La fête au parc est annulée.", "La présidente décide de demander un devis pour la toiture.")
	m.Actions = append(m.Actions, "Ouvrir la bibliothèque le samedi matin.")
	m.Superseded = []drafting.Superseded{{Text: "La fête a lieu au parc."}}
	if r := Score(m); !r.Passed() {
		t.Errorf("missed %v, invented %v", r.Missed, r.Invented)
	}
}

func TestDecisionListedAsReversedIsMissed(t *testing.T) {
	m := perfect()
	m.Superseded, m.Decisions = []drafting.Superseded{{Text: m.Decisions[0]}}, m.Decisions[1:]
	if r := Score(m); len(r.Missed) != 1 || r.Missed[0].Reason != "it is listed as reversed" {
		t.Errorf("missed %v", r.Missed)
	}
}

func TestDecisionWithoutAnOutcomeIsOnlyMissed(t *testing.T) {
	for _, label := range []string{"Résultat non confirmé", "Mis aux voix"} {
		m := replacing(2, label+" : achat d'une sono")
		m.Language = Language
		if r := Score(m); len(r.Missed) != 1 || !strings.Contains(r.Missed[0].Reason, "not confirmed") || len(r.Invented) > 0 {
			t.Errorf("missed %v, invented %v", r.Missed, r.Invented)
		}
	}
}

// A weak model copies the transcript, or writes nothing.
func TestUselessMinutesFail(t *testing.T) {
	var copied drafting.Minutes
	for _, l := range Lines() {
		copied.Decisions = append(copied.Decisions, l.Text)
	}
	if r := Score(copied); len(r.Invented) < len(copied.Decisions)/3 {
		t.Errorf("invented only %v", r.Invented)
	}
	if r := Score(drafting.Minutes{}); len(r.Missed) != len(wordings) {
		t.Errorf("missed only %v", r.Missed)
	}
}
