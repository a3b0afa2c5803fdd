package drafting

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node/document"
	"maille/node/transcripts/transcript"
)

// These are the answers to the closed questions.
const saysAdopted, saysRejected, saysNeither, saysCancels = "win", "rejection", "habit", "cancels"

// outcomeWords is independent of package cues.
var outcomeWords = regexp.MustCompile(`(?i)adopt|rejet|reject|accord|agreed|angenommen|aprovad|construira`)

// closedQuestion returns the request's text and question if it has a closed one.
func closedQuestion(r chatRequest) (string, bool) {
	return string(r.Messages[1].Content), strings.Contains(fmt.Sprint(r.Messages), `"answer"`)
}

func says(text string) choice { return choice{Message: message{Content: content(text)}} }

func chooses(word string) choice { return says(`{"answer":"` + word + `"}`) }

// credulous takes the words of a closed question at face value.
func credulous(question string) choice {
	switch words := question[strings.LastIndex(question, "“")+1:]; {
	case strings.Contains(question, saysCancels):
		return chooses(saysCancels)
	case strings.Contains(words, "rejet"), strings.Contains(words, "pas adopt"):
		return chooses(saysRejected)
	}
	return chooses(saysAdopted)
}

// writeInMode has a model answer the closed questions with closed, and all others with n.
func writeInMode(t *testing.T, guided bool, lines []Line, closed func(string) choice, n notes) Minutes {
	n.Replaced = []replacement{}
	c := connect(t, func(r chatRequest) choice {
		if question, isClosed := closedQuestion(r); isClosed {
			return closed(question)
		}
		return answer(n)
	})
	c.guided = guided
	m, err := c.Write(t.Context(), "fr", lines)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestMisleadingWordingStatesNothing(t *testing.T) {
	for _, said := range []string{
		"Ada: Aucun amendement n'est adopté.",
		"Ada: Le budget est adopté chaque année en mars.",
		"Ada: Tout le monde est d'accord ?|Bob: Non, je m'y oppose.",
		"Ada: Je rappelle que l'amendement rejeté en commission revient ce soir.",
	} {
		for _, guided := range []bool{true, false} {
			lines := script(said)
			m := writeInMode(t, guided, lines, credulous, notes{
				Summary: "Le texte est examiné. Il est adopté.", Text: "Le texte est adopté",
				Decisions: []item{{lines[0].Text, "Le texte est adopté"}},
			})
			items := m.DecisionItems()
			if len(items) != 1 || items[0].Doubt == "" || *items[0].Start != lines[0].Start {
				t.Errorf("%q, guided %t: got %q", said, guided, describe(items))
			}
			if all := string(m.JSON()) + string(m.Layout(document.Meeting{}).Markdown()); outcomeWords.MatchString(all) {
				t.Errorf("%q, guided %t: an outcome is stated in %s", said, guided, all)
			}
		}
	}
}

func TestTwoResultsInOneSentence(t *testing.T) {
	lines := script("Ada: L'amendement est rejeté et la délibération est adoptée.")
	for _, guided := range []bool{true, false} {
		m := writeInMode(t, guided, lines, credulous, notes{Summary: "Résumé", Text: "la délibération"})
		want := []string{"Rejeté : L'amendement 10-10", "Adopté : la délibération 10-10"}
		if got := describe(m.DecisionItems()); !slices.Equal(got, want) {
			t.Errorf("guided %t: got %q", guided, got)
		}
	}
}

func TestClosedQuestionOnlyDiffersByWhatWasSaid(t *testing.T) {
	var questions []string
	for _, result := range []string{"adoptée", "rejetée"} {
		writeInMode(t, true, script("Ada: La motion est "+result+"."), func(question string) choice {
			questions = append(questions, strings.ReplaceAll(question, result, ""))
			return chooses(saysNeither)
		}, notes{Summary: "Résumé", Text: "la motion"})
	}
	if len(questions) != 2 || questions[0] != questions[1] {
		t.Errorf("got %q", questions)
	}
}

func TestReversalNeedsBothChecks(t *testing.T) {
	const decided = "Ada: La fête au parc municipal. Merci. La proposition est adoptée.|Bob: Il sera fermé.|Ada: "
	const cancels = "On annule la décision sur le parc municipal."
	for _, c := range []struct {
		said, result, reversal string
		superseded             int
	}{
		{cancels, saysAdopted, saysCancels, 1},
		{cancels, saysAdopted, "keeps", 0},
		{cancels, saysNeither, saysCancels, 0},
		{"Chaque année, on annule la décision sur le parc municipal.", saysAdopted, saysCancels, 0},
	} {
		for _, guided := range []bool{true, false} {
			m := writeInMode(t, guided, script(decided+c.said), func(question string) choice {
				switch {
				case strings.Contains(question, saysCancels):
					return chooses(c.reversal)
				case strings.Contains(question, "“"+cancels):
					return chooses(c.result)
				}
				return chooses(saysAdopted)
			}, notes{Summary: "Résumé", Text: "fête au parc municipal"})
			marked := m.Unreconciled && m.DecisionEvidence[len(m.Decisions)-1].Doubt != ""
			if len(m.Superseded) != c.superseded || len(m.Decisions) != 2-c.superseded || marked != (c.superseded == 0) {
				t.Errorf("%+v, guided %t: got %s", c, guided, m.JSON())
			}
		}
	}
}

// Whatever the model answers, each decision is listed once with its passage. It has an outcome exactly if both checks
// agree, and a mark otherwise. The summary has no outcome.
func TestOutcomesOfRandomAnswers(t *testing.T) {
	// label is empty if the wording is no announcement, or in a language without a check of the wording.
	type wording struct{ said, label, agrees string }
	meetings := map[string]struct {
		claim    string
		wordings []wording
	}{
		"fr": {"%s est adopté", []wording{
			{"La motion est adoptée.", "Adopté", saysAdopted},
			{"La motion n'est pas adoptée.", "Rejeté", saysRejected},
			{"Nous sommes tous d'accord.", "Accord", saysAdopted},
			{said: "Aucune motion n'est adoptée."},
			{said: "La motion est adoptée. Pardon, rejetée."},
			{said: "Qui est contre ?"},
		}},
		"en": {"%s (rejected)", []wording{
			{"The motion is carried.", "Adopted", saysAdopted},
			{"The motion fails.", "Rejected", saysRejected},
			{said: "The budget is approved every March."},
		}},
		"de": {"%s wurde angenommen", []wording{{said: "Der Antrag ist angenommen."}}},
		"pt": {"%s, aprovado", []wording{{said: "A proposta foi aprovada."}}},
	}
	answers := []choice{
		chooses(saysAdopted), chooses(saysAdopted), chooses(saysRejected), chooses(saysRejected), chooses(saysNeither),
		chooses("peut-être"), says("Oui !"), cutOff,
		{},
		unavailable,
	}
	for seed := range uint64(32) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			language, guided := []string{"fr", "en", "de", "pt"}[seed%4], seed/4%2 == 0
			meeting := meetings[language]
			var lines []Line
			var noted []item
			var wantLabels []string
			given := make(map[string]choice)
			for i := range 6 {
				subject := fmt.Sprint("topic", i)
				w := meeting.wordings[random.IntN(len(meeting.wordings))]
				given[subject] = answers[random.IntN(len(answers))]
				if given[subject] != chooses(w.agrees) {
					w.label = ""
				}
				text := "Nous passons au next item, " + subject + ". " + w.said
				lines = append(lines, Line{Speaker: "Ada", Text: text + " Merci. Merci. Merci.", Start: transcript.Seconds(i)})
				noted = append(noted, item{text, fmt.Sprintf(meeting.claim, subject)})
				wantLabels = append(wantLabels, w.label)
			}
			c := connect(t, func(r chatRequest) choice {
				text, isClosed := closedQuestion(r)
				subjects := append([]string{"topic"}, topic.FindAllString(text, -1)...)
				subject := subjects[len(subjects)-1]
				switch {
				case !isClosed:
					claim := fmt.Sprintf(meeting.claim, subject)
					return answer(notes{Summary: "Topics. " + claim + ".", Text: claim, Decisions: noted, Replaced: []replacement{}})
				case language != "pt":
					return given[subject]
				case outcomeWords.MatchString(text): // only the model can tell a claim, but it can also fail to answer
					return []choice{chooses("result"), says("Oui !"), unavailable}[random.IntN(3)]
				}
				return chooses("topic")
			})
			c.guided = guided
			m, err := c.Write(t.Context(), language, lines)
			if err != nil || len(m.Decisions) != len(lines) || outcomeWords.MatchString(m.Summary) {
				t.Fatalf("seed %d: %v: %s", seed, err, m.JSON())
			}
			for i, item := range m.DecisionItems() {
				rest, labelled := strings.CutPrefix(item.Text, wantLabels[i])
				if !labelled || outcomeWords.MatchString(rest) || (item.Doubt == "") != (wantLabels[i] != "") ||
					*item.End != lines[i].Start {
					t.Errorf("seed %d: %q gives %q, want the outcome %q", seed, lines[i].Text, describe([]Item{item}), wantLabels[i])
				}
			}
		})
	}
}

func TestSummaryWithoutANeutralSentence(t *testing.T) {
	n := notes{Summary: "La ville construira une piscine.", Text: "Adoption de la motion"}
	for said, want := range map[string]string{"La motion est rejetée.": "la motion", "Bonjour.": "Pas de résumé."} {
		for _, guided := range []bool{true, false} {
			if m := writeInMode(t, guided, script("Ada: "+said), credulous, n); m.Summary != want {
				t.Errorf("%q, guided %t: got %q", said, guided, m.Summary)
			}
		}
	}
}
