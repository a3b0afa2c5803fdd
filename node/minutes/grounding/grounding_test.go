package grounding

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestUnmatched(t *testing.T) {
	for _, c := range []struct{ said, written, want string }{
		{"on vote quinze mille euros", "Un budget de 15 000 € est voté.", ""},
		{"on vote quinze mille euros", "Soit 15\u202f000 €, 15000 €, 15.000 €, 15,000 € ou 15 k€.", ""},
		{"on vote 15 000 euros", "Quinze mille euros sont votés.", ""},
		{"on vote quinze mille euros", "Un budget de 50 000 €, puis de 15 €.", "50 000|15"},
		{"jusqu'en deux mille vingt", "De 2000 à 2020, pour 20 communes.", "2000|20"},
		{"un million deux cent mille euros", "Soit 1,2 million d'euros, ou 1 200 000 €.", ""},
		{"un virgule deux millions", "Soit 1 200 000 €.", ""},
		{"à quatre-vingt-dix-neuf virgule soixante et onze", "Adoptée à 99,71 pour cent.", ""},
		{"à quatre-vingt-dix-neuf virgule zéro sept", "Adoptée à 99,07 %, non à 99,7 %.", "99,7"},
		{"dix-neuf euros soixante-quatorze", "Le prix est de 19,74 €.", ""},
		{"entre vingt et trente, ou vingt et un", "De 20 à 30, ou 21, mais pas 50.", "50"},
		{"douze cents, septante-cinq, deux, trois", "Soit 1200, 75, 2 et 3, mais pas 5.", "5"},
		{"la dix-septième et la seconde résolution", "Les résolutions 17 et 2, et la septième.", "septième"},
		{"two hundred and five, three point two five", "It is 205 or 3.25, not 200.", "200"},
		{"avant le quinze mars, ou le premier avril", "Avant le 15 mars, le 15/03, ou le 1er avril.", ""},
		{"quinze devis en mars, le trois avril", "Avant le 15 mars, ou le 2027-04-03.", "15 mars|2027-04-03"},
		{"on the fifteenth of March", "We may meet on March 15.", ""},
		{"d'ici vendredi", "Avant jeudi, en juin.", "jeudi|juin"},
		{"Madame Hélène BOIDÉ", "Merci à Mme Boide, à Helene et à M. Dupont. Voir Lyon.", "Dupont|Lyon"},
	} {
		var f Facts
		f.Add(c.said)
		if got := strings.Join(f.Unmatched(c.written, "fr"), "|"); got != c.want {
			t.Errorf("%q after %q: got %q, want %q", c.written, c.said, got, c.want)
		}
	}
	var f Facts
	f.Add("wir kaufen das")
	if got := f.Unmatched("Der Kauf für 12 Euro", "de"); !slices.Equal(got, []string{"12"}) {
		t.Errorf("German: got %q", got)
	}
}

// spell writes a number below a million in French.
func spell(n int) string {
	units := strings.Fields("- un deux trois quatre cinq six sept huit neuf dix onze douze " +
		"treize quatorze quinze seize")
	tens := strings.Fields("- dix vingt trente quarante cinquante soixante - quatre-vingt")
	units[0] = ""
	for scale, name := range []string{"mille", "cent"} {
		if size := []int{1000, 100}[scale]; n >= size {
			return strings.TrimPrefix(spell(n/size)+" "+name+" "+spell(n%size), "un ")
		}
	}
	ten := n / 10
	switch {
	case n <= 16:
		return units[n]
	case ten == 7 || ten == 9:
		ten--
	}
	if n%10 == 1 && n < 80 {
		return tens[ten] + " et " + spell(n-10*ten)
	}
	return tens[ten] + "-" + spell(n-10*ten)
}

func TestFrenchNumbersAreReadWhole(t *testing.T) {
	for n := 2; n < 1e6; n += 1 + n/150 {
		got := numbersOf(wordsOf("soit " + spell(n) + " euros"))
		if len(got) != 1 || got[0].readings[0] != float64(n) {
			t.Fatalf("%q is %d, got %v", spell(n), n, got)
		}
	}
}

func TestFind(t *testing.T) {
	text := NewText([]string{
		"Première résolution, les comptes.", "Elle est adoptée.", "Ensuite, euh, on achète le, le camion",
		"rouge demain.", "Elle est adoptée.",
	})
	first := text.Find("elle est adoptee", 0)
	for _, c := range []struct {
		got  Passage
		want string
	}{
		{first, "1-1 true true"},
		{text.Find("Elle est adoptée !", first.End), "4-4 true true"},
		{text.Find("Première résolution", 15), "0-0 true true"},
		{text.Find("Ensuite on achète le camion rouge demain", 0), "2-3 true true"},
		{text.Find("nous vendons le camion", 0), "2-2 false true"},
		{text.Find("la piscine ferme", 0), "0-0 false false"},
		{text.Find("…", 0), "0-0 false false"},
	} {
		if got := fmt.Sprintf("%d-%d %t %t", c.got.First, c.got.Last, c.got.Found, c.got.Resembles); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

// A text that repeats the transcript is never in doubt.
func FuzzTranscriptMatchesItself(f *testing.F) {
	f.Add("Le 1er mars, M. Dupont paie 1.200,50 € et deux virgule cinq millions, le 15/03/27.")
	f.Add("会议记录 1e999 virgule 0 k")
	f.Fuzz(func(t *testing.T, said string) {
		var facts Facts
		facts.Add(said)
		if got := facts.Unmatched(said, "fr"); got != nil {
			t.Errorf("unmatched: %q", got)
		}
		if len(said) < 1000 && len(Keys(said)) > 0 && !NewText([]string{said}).Find(said, 0).Found {
			t.Error("not found")
		}
	})
}

func TestWithDigits(t *testing.T) {
	const said = "En deux mille vingt, un camion neuf à deux cents millions quatorze euros : " +
		"la vingt-deuxième, à quatre-vingt-dix-neuf virgule sept pour cent."
	const want = "En 2020, un camion neuf à 200 000 014 euros : la vingt-deuxième, à 99,7 pour cent."
	if got := WithDigits(said, "fr"); got != want {
		t.Errorf("got %q", got)
	}
	if got := WithDigits("fifteen thousand, or 2 million", "en"); got != "15,000, or 2 million" {
		t.Errorf("got %q", got)
	}
}
