package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// aboutOneDecision answers a request for a decision's subject or outcome. A bad model takes each for adopted, and for final.
func aboutOneDecision(request string, good bool) string {
	answer, subject, last := "win", "la fête", -1
	if good && strings.Contains(request, "cancels") {
		answer = "cancels"
	} else if good && strings.Contains(request, "“l'achat de la sono") {
		answer = "rejection"
	}
	for _, s := range []string{"fête au parc", "budget pour les affiches", "sono", "bibliothèque le samedi"} {
		if at := strings.LastIndex(request, s); at > last {
			subject, last = s, at
		}
	}
	return fmt.Sprintf(`{"answer":%q,"text":%q}`, answer, strings.Replace(subject, "budget", "800 €, budget", 1))
}

// checkWithModel runs maille minutes check against a server that lists the right actions. If it also lists decisions,
// which the meeting does not take, it is a bad model.
func checkWithModel(t *testing.T, key, decisions string, args ...string) (stdout, stderr string, err error) {
	good := decisions == ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		if r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		answer := `{"summary":"Préparation de la fête.","replaced":[],"decisions":[` + decisions + `],"actions":[
			{"text": "La secrétaire commande les affiches", "quote": "je les commande d'ici vendredi"},
			{"text": "Le trésorier réserve le gymnase", "quote": "Je réserve le gymnase"},
			{"text": "Devis toiture : service technique", "quote": "Je demande le devis"}]}`
		if strings.Contains(string(request), `"enum"`) || strings.Contains(string(request), "dernière décision") {
			answer = aboutOneDecision(string(request), good)
		}
		fmt.Fprintf(w, "data: {\"choices\":[{\"delta\":{\"content\":%q}}]}\n\ndata: [DONE]\n\n", answer)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "maille.yaml")
	settings := fmt.Sprintf("transcribe: {minutes: {url: %q, key: %s}}", server.URL, key)
	if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, progress bytes.Buffer
	cmd := root()
	cmd.SetOut(&out)
	cmd.SetErr(&progress)
	cmd.SetArgs(append([]string{"minutes", "check", "-c", file}, args...))
	err = cmd.Execute()
	return out.String(), progress.String(), err
}

func TestMinutesCheckPassesAGoodModel(t *testing.T) {
	out, progress, err := checkWithModel(t, "right", "", "--json")
	var result struct {
		Passed                  bool
		Found, Missed, Invented []struct{ Kind, Expected, Written string }
		Minutes                 struct{ Summary string }
	}
	err = errors.Join(err, json.Unmarshal([]byte(out), &result))
	if err != nil || !result.Passed || len(result.Found) != 7 || result.Missed == nil || result.Minutes.Summary == "" {
		t.Errorf("%v: %s", err, out)
	}
	if !strings.Contains(progress, "part 1 of 1: waiting") || !strings.Contains(progress, "words so far") {
		t.Errorf("progress: %s", progress)
	}
}

func TestMinutesCheckFailsABadModel(t *testing.T) {
	out, _, err := checkWithModel(t, "right", `"Cantine gratuite\u001b[2J"`)
	for _, want := range []string{
		"## Résumé", "found     decision  Le budget des affiches", "missed    decision  L'achat d'une sono",
		"its outcome is not confirmed: Résultat non confirmé : sono",
		"invented  decision  Adopté : fête au parc", "the decision was reversed",
		"review    decision  Résultat non confirmé : Cantine gratuite", "passage not found",
		"rest on a passage of the transcript: 1", "found 6 of 7 decisions and actions, and invented 1",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	if err != exitCode(1) || strings.Contains(out, "\x1b") {
		t.Errorf("got %v and %q", err, out)
	}
}

func TestMinutesCheckSaysWhatToFix(t *testing.T) {
	for want, args := range map[string][]string{
		"check the key":          nil,
		"maille minutes install": {"--transcribe-minutes-url=", "--transcribe-minutes-model-dir=" + t.TempDir()},
		"at least 2048":          {"--transcribe-minutes-context-tokens=100"},
	} {
		if _, _, err := checkWithModel(t, "wrong", "", args...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	_, progress, _ := checkWithModel(t, "wrong", "")
	if !strings.Contains(progress, "failed: the server answered 401") {
		t.Errorf("progress: %s", progress)
	}
}
