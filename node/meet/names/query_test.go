package names

import "testing"

func TestQuery(t *testing.T) {
	for text, want := range map[string]bool{"REUNION": true, "re\u0301union": true, "d'oeuvre maitres": true, "réu œuv": true, "": true, "reunion budget": false} {
		if NewQuery(text).Matches("Réunion des maîtres d’œuvre") != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}
