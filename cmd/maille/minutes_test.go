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

// checkWithModel runs maille minutes check against a server that lists the given decisions, and the right actions.
func checkWithModel(t *testing.T, key, decisions string, args ...string) (stdout, stderr string, err error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		answer := `{"summary":"Préparation de la fête.","replaced":[],"decisions":[` + decisions + `],"actions":[
			{"text": "La secrétaire commande les affiches", "quote": "je les commande d'ici vendredi"},
			{"text": "Le trésorier réserve le gymnase", "quote": "Je réserve le gymnase"},
			{"text": "Devis toiture : service technique", "quote": "Je demande le devis"}]}`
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
	const decisions = `{"text": "Affiches : 800 €", "quote": "Va pour huit cents euros"},
		{"text": "Pas de nouvelle sono", "quote": "l'achat de la sono est rejeté"},
		{"text": "Bibliothèque ouverte le samedi", "quote": "on ouvre la bibliothèque"},
		{"text": "Fête au gymnase", "quote": "la fête se fera au gymnase"}`
	out, progress, err := checkWithModel(t, "right", decisions, "--json")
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
	out, _, err := checkWithModel(t, "right", `"Affiches : 800 €", "Fête au parc\u001b[2J"`)
	for _, want := range []string{
		"## Résumé", "found     decision  Le budget des affiches", "missed    decision  La fête a lieu au gymnase.",
		"invented  decision  Fête au parc", "the decision was reversed",
		"review    decision  Affiches : 800 €", "passage not found", "rest on a passage of the transcript: 2",
		"found 4 of 7 decisions and actions, and invented 1",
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
