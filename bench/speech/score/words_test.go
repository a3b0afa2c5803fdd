package score

import (
	"slices"
	"strings"
	"testing"
)

func TestWordsIgnoreHowSpeechIsWritten(t *testing.T) {
	for _, c := range []struct{ language, text, want string }{
		{"fr", "Euh, j'ai p- j’ai PAS reçu… hein ?", "je ai je ai pas reçu"},
		{"fr", "Qu'est-ce qu' elle a eu là-bas", "que est ce que elle a eu là bas"},
		{"fr", "T'as vu, il t'a pris l'œuf", "tu as vu il te a pris l oeuf"},
		{"fr", "21, 71, 80, 99", "vingt et un soixante et onze quatre vingt quatre vingt dix neuf"},
		{"fr", "quatre-vingts deux cents", "quatre vingt deux cent"},
		{"fr", "en 1989, 138 ou 200 000", "en mille neuf cent quatre vingt neuf cent trente huit ou deux cent mille"},
		{"fr", "1er 5e 9ème 11e 20e 3 enfants", "premier cinquième neuvième onzième vingtième trois enfants"},
		{"fr", "10% de 0, et cetera", "dix pour cent de zéro etc"},
		{"en", "Uh, Mr. Scott, I didn't; I'm okay", "mister scott i did not i am ok"},
		{"en", "1867, 2,300, 93, 0", "eighteen sixty seven two thousand three hundred ninety three zero"},
		{"de", "Äh, die Straße 12", "die strasse 12"},
	} {
		if got := strings.Join(Words(c.language, c.text), " "); got != c.want {
			t.Errorf("%q gives %q, want %q", c.text, got, c.want)
		}
	}
}

func TestForeign(t *testing.T) {
	for _, c := range []struct {
		language, text   string
		passages, single []string
	}{
		{"fr", "On a vu, car il me l'a dit, son ton dans le but de l'an", nil, nil},
		{"fr", "Moi, I chant the view, I dance la vie", []string{"moi [ i chant the view i ] dance la vie"}, nil},
		{"fr", "Yeah, il a dit que ça va bien, well", nil, []string{"[ yeah ] il a dit", "ça va bien [ well ]"}},
		{"fr", "Madame von der Leyen", nil, []string{"madame von [ der ] leyen"}},
		{"fr", "Да.", []string{"[ да ]"}, nil},
		{"de", "Was ist in die Stadt, so an dem Tag", nil, nil},
		{"en", "We said c'est la vie et", []string{"we said [ c'est la vie et ]"}, nil},
	} {
		passages, single := Foreign(c.language, c.text)
		if !slices.Equal(passages, c.passages) || !slices.Equal(single, c.single) {
			t.Errorf("%q gives %q and %q, want %q and %q", c.text, passages, single, c.passages, c.single)
		}
	}
}
