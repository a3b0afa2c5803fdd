package names

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

var (
	someGivenNames = strings.Split("Odile,Jean-Luc,Anne Marie,Karim,Chloé,Avril,May,Jan,Jürgen,Marijke,Siobhán,Thi Mai", ",")
	// Many of these are also words of titles.
	someFamilyNames = strings.Split("Marchand,Le Gall,Le Maire,Conseil,Petit,van der Berg,O'Brien,Müller-Lüdenscheidt,"+
		"Page,Ward,List,Rat,de Raad,Gast,Bureau,Nguyen,della Rovere,Ben Salah,Koch,Church", ",")

	someTitles = []string{
		"Conseil municipal 2026-2032", "Commune de Valbonne", "Liste des élus, par ordre alphabétique", "Mise à jour : 3 mars",
		"Riverside Parish Councillors", "Board of Trustees", "Updated 12/03/2026", "Gemeinderat Musterstadt",
		"Mitglieder des Bauausschusses", "Stand: 01.02.2026", "Gemeenteraad Zwolle", "Ledenlijst 2026", "Valbonne",
	}
	someSections = []string{
		"Titulaires", "SUPPLÉANTS :", "II. Adjoints (3)", "Groupe Ensemble pour demain", "Officers", "Co-opted members",
		"SPD-Fraktion", "Beratende Mitglieder", "Fractie GroenLinks", "Overige leden",
	}
	someTotals = []string{"Total : 12", "12 membres", "Quorum: 7", "Gesamt 12", "Totaal: 12 leden", "Page 1/2", "12"}
	// Each has the labels of the sender, the date, the recipients and the subject.
	someHeaders = [][4]string{
		{"De :", "Envoyé :", "À\u00a0:", "Objet :"},
		{"From:", "Sent:", "To:", "Subject:"},
		{"Von:", "Gesendet:", "An:", "Betreff:"},
		{"Van:", "Verzonden:", "Aan:", "Onderwerp:"},
	}
)

type person struct{ given, family, address string }

func drawPeople(t *rapid.T) (people []person) {
	for i, family := range rapid.SliceOfNDistinct(rapid.SampledFrom(someFamilyNames), 6, 15, rapid.ID).Draw(t, "families") {
		people = append(people, person{rapid.SampledFrom(someGivenNames).Draw(t, "given"), family, fmt.Sprintf("p%d@x.fr", i)})
	}
	return people
}

// layouts write a person as a row, under optional headings. Their other lines are padded as a spreadsheet does.
var layouts = []struct {
	headings, padding string
	row               func(n int, p person) string
}{
	{"Name", "", func(_ int, p person) string { return p.given + " " + p.family }},
	{"NOM Prénom", "", func(_ int, p person) string { return strings.ToUpper(p.family) + "\u00a0" + p.given }},
	{"Naam", "\t\t", func(_ int, p person) string { return p.given + " " + p.family + "\t\t" }},
	{"", "", func(n int, p person) string { return fmt.Sprintf("%d.\t%s %s", n, p.given, p.family) }},
	{"", "", func(_ int, p person) string { return fmt.Sprintf("%s %s <%s>", p.given, p.family, p.address) }},
	{"Nr.\tVorname\tNachname\tE-Mail", "\t\t\t", func(n int, p person) string {
		return fmt.Sprintf("%d\t%s\t%s\t%s", n, p.given, p.family, p.address)
	}},
	{"Nom;Fonction;Courriel", ";;", func(_ int, p person) string {
		return fmt.Sprintf("%s %s;\"Adjoint\naux finances\";%s", p.given, p.family, p.address)
	}},
}

// drawList returns a list with all that surrounds the people in a real document.
func drawList(t *rapid.T, people []person) string {
	layout := rapid.SampledFrom(layouts).Draw(t, "layout")
	var lines []string
	maybe := func(label string, texts ...string) {
		if rapid.Bool().Draw(t, "has "+label) {
			lines = append(lines, rapid.SampledFrom(texts).Draw(t, label)+layout.padding)
		}
	}
	maybe("title", someTitles...)
	maybe("subtitle", someTitles[:len(someTitles)-1]...)
	maybe("gap", "")
	maybe("headings", layout.headings)
	for i, p := range people {
		if i%4 == 0 {
			maybe("gap", "")
			maybe("section", someSections...)
		}
		lines = append(lines, layout.row(i+1, p))
	}
	maybe("total", someTotals...)
	return strings.Join(lines, rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "line end"))
}

// drawMail folds the recipients at any space, as mail programs do.
func drawMail(t *rapid.T, people []person) string {
	labels, gap := rapid.SampledFrom(someHeaders).Draw(t, "labels"), rapid.SampledFrom([]string{" ", "\t"}).Draw(t, "gap")
	separator := rapid.SampledFrom([]string{"; ", ", "}).Draw(t, "separator")
	format := rapid.SampledFrom([]string{"%s %s <%s>", `"%s %s" <%s>`}).Draw(t, "format")
	var recipients []string
	for _, p := range people {
		recipients = append(recipients, fmt.Sprintf(format, p.given, p.family, p.address))
	}
	folded, width, limit := "", 0, rapid.IntRange(60, 200).Draw(t, "width")
	for word := range strings.FieldsSeq(strings.Join(recipients, separator)) {
		if width += len(word) + 1; width > limit {
			folded, width = folded+"\r\n", len(word)
		}
		folded += " " + word
	}
	return strings.Join([]string{
		labels[0] + gap + "Yves Colin <y@x.fr>", labels[1] + gap + "3 mars 2026 10:15", labels[2] + gap + folded,
		"Cc:" + gap + "Hugo Lacombe <h@x.fr>", labels[3] + gap + "Budget", "",
		rapid.SampledFrom([]string{"", "Bonjour à tous,\n\nVoici le dossier.\nYves Colin"}).Draw(t, "body"),
	}, "\r\n")
}

// Whatever surrounds the people, nobody else is accepted, and truthful answers lead to exactly those people.
func TestPastedListGivesTheMembersOfACleanOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		people := drawPeople(t)
		text := rapid.SampledFrom([]func(*rapid.T, []person) string{drawList, drawList, drawMail}).Draw(t, "kind")(t, people)
		var want []string
		for _, p := range people {
			want = append(want, Key(p.given+" "+p.family))
		}
		first, answers := read(text), make(map[string]bool)
		for _, e := range first.Entries {
			if !slices.Contains(want, Key(e.Name)) {
				t.Fatalf("%q is accepted from:\n%s", e.Name, text)
			}
		}
		for _, p := range first.Problems {
			answers[p.Text] = slices.Contains(want, Key(nameIn(withoutBullet(p.Text))))
		}
		second, _ := Read(text, Hints{Answers: answers}, strings.TrimSpace, 60, 1000)
		var got []string
		for _, e := range second.Entries {
			got = append(got, Key(e.Name))
		}
		if len(second.Problems) > 0 || !slices.Equal(got, want) {
			t.Fatalf("%s\nis read from:\n%s", summary(second), text)
		}
	})
}

func TestCleanListNeedsNoAnswer(t *testing.T) {
	unusual := []string{
		"Odile Marchand", "Bruno Le Maire", "Claire Conseil", "Ward Peeters", "Avril Page", "Sukarno", "李明", "محمد علي",
		"Ursula von der Leyen", "Jan van 't Hart", "Martin Luther King Jr.", "Henry Ford III", "Ban Ki-moon", "Le Van An",
		"Nur binti Ahmad", "danah boyd", "J. R. Board", "Prof. Dr. Anna Rat", "Mme de La Salle", "Paul Roux (maire)",
		"Björk Guðmundsdóttir", "Valéry Giscard d’Estaing", "José Ortega y Gasset", "Friedrich List", "Christopher Guest",
	}
	for _, gap := range []string{"\n", "\r\n", "\t\t\n", "; "} {
		if l := read(strings.Join(unusual, gap)); len(l.Entries) != len(unusual) {
			t.Errorf("with %q: %v, unused %q", gap, l.Problems, l.Unused)
		}
	}
}

func TestDoubts(t *testing.T) {
	const four = "Léa Blanc\nLuc Petit\nEva Noir\nMax Weber"
	const read4 = "Léa Blanc | Luc Petit | Eva Noir | Max Weber"
	for _, tt := range []struct{ name, text, want string }{
		{
			"a title and a heading", "Conseil municipal 2026-2032\nNOM Prénom\n" + four,
			read4 + " | unused Conseil municipal 2026-2032 | unused NOM Prénom",
		},
		{"a title like a name, set apart", "Valbonne Demain\n\n" + four, read4 + " | 1:heading"},
		{"a title like a name, above a heading", "Valbonne Demain\nNom\n" + four, read4 + " | 1:heading | unused Nom"},
		{
			"a line without a number", "1. Léa Blanc\n2) Luc Petit\nHaut Pays\n3 - Eva Noir\n4.Max Weber",
			read4 + " | 3:heading",
		},
		{"double spacing", strings.ReplaceAll(four, "\n", "\n\n"), read4},
		{"labels and offices", "Président : Léa Blanc\nPrésents : Léa Blanc; Luc Petit\nEva Noir - Maire de Pau\n" +
			"Max Weber, adjoint aux finances", read4},
		{
			"names that are all vocabulary", "4. Mai Le, membre\n5. Avril Conseil\n6. Le Van An (élu)",
			"Mai Le | Avril Conseil | Le Van An (élu)",
		},
		{
			"surnames that are words of titles", "Tom Ward\nWard Peeters\nSue Page\nMarie Conseil",
			"Tom Ward | Ward Peeters | Sue Page | Marie Conseil",
		},
		{"a title of such words", "Ville de Pau\n" + four, read4 + " | 1:heading"},
		{"an index", "B\nLéa Blanc\nP\nLuc Petit", "Léa Blanc | Luc Petit | 1:heading | 3:heading"},
		{"an empty row", "Nom\nLéa Blanc\n\nLuc Petit\nEva Noir\nMax Weber", read4 + " | unused Nom"},
		{"stray tabs and a phone number", "Léa\tBlanc\nLuc Petit 06 12 34 56 78\nEva Noir\nMax Weber", read4},
		{"a tab in a CSV file", "Nom,Prénom\nLe\tGall,Anne", "Anne Le Gall"},
		{
			"rows above a section", "Léa Blanc\tPau\nLuc Petit\tDax\nAdjoints\t\nEva Noir\tPau\nMax Weber\tDax\nTotal\t4",
			read4 + " | unused Adjoints | unused Total 4 | unused Pau",
		},
		{
			"many short sections", "CGT\n- Léa Blanc\n- Luc Petit\nForce Ouvrière\n- Eva Noir\n- Max Weber",
			read4 + " | 1:heading | 4:heading",
		},
		{"sections with letters", "Block A\n" + four, read4 + " | 1:heading"},
		{"an unknown heading", "Ward\tCouncillor\tSeat\tEmail\nAbbey\tJo Marsh\t\t", "Jo Marsh | unused Abbey"},
		{"wards first", "Abbey\tLéa Blanc\nAbbey\tLuc Petit", "Léa Blanc | Luc Petit | unused Abbey"},
		{"a Dutch sentence", "Bram Smit en Anouk Bos", "1:ambiguous"},
		{"an acronym", "St Mary's PCC\n" + four, read4 + " | 1:heading"},
		{"a compound", four + "\nChurchwardens", read4 + " | 5:heading"},
		{"no title", "Les Tilleuls\nM. Roux\nMme Noir\nM. Blanc", "M. Roux | Mme Noir | M. Blanc | 1:heading"},
		{"a name as a remark", "Présidente (Odile Marchand)\n" + four, read4 + " | 1:heading"},
		{
			"a mailing list", "Conseil municipal <cm@x.fr>; mairie@x.fr; Léa Blanc <l@x.fr>",
			"Léa Blanc l@x.fr | 1:heading | 1:heading",
		},
		{
			"an office in the first row", "Léa Blanc\tTitulaire\nLuc Petit\tSuppléant",
			"Léa Blanc | Luc Petit | unused Titulaire",
		},
		{"offices first", "Maire\tLéa Blanc\nAdjoint\tLuc Petit", "Léa Blanc | Luc Petit | unused Maire"},
		{"two columns of people", "Titulaires\tSuppléants\nLéa Blanc\tLuc Petit", "Léa Blanc | 2:column"},
		{
			"sections with their own headings", "Nom\tPrénom\nBlanc\tLéa\nPau\t\nPrénom\tNom\nLuc\tPetit",
			"Léa Blanc | Luc Petit | 3:heading",
		},
		{"a Dutch sheet", "Achternaam\tTussenvoegsel\tVoornaam\nBerg\tvan den\tJan", "Jan van den Berg"},
		{
			"the sender and a copy", "De : Yves Colin <y@x.fr>\nÀ : Léa Blanc <l@x.fr>\nCc : Max <m@x.fr>\nObjet : Eau",
			"Léa Blanc l@x.fr | 1:sender | 3:copy | unused Objet : Eau",
		},
		{"a sender who is a recipient", "From: Léa <l@x.fr>\nTo: =?UTF-8?Q?L=C3=A9a?= <l@x.fr>", "Léa l@x.fr"},
		{"a list in the text of an e-mail", "Aan: Yves Colin\n\n" + four, read4 + " | 1:recipient"},
		{"a signature", "To: Léa Blanc; Luc Petit\n\nYves Colin", "Léa Blanc | Luc Petit | 3:body"},
		{
			"a name wrapped without folding", "Léa Blanc <l@x.fr>; Anne\nLe Gall <a@x.fr>",
			"Léa Blanc l@x.fr | Anne Le Gall a@x.fr",
		},
	} {
		if got := summary(read(tt.text)); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestKnownNamesAreBeyondDoubt(t *testing.T) {
	hints := Hints{Known: map[string]bool{"Jean Commune": true, "Total": true}}
	if l, _ := Read("Jean Commune\nTotal\nLuc Commune", hints, strings.TrimSpace, 60, 9); summary(l) != "Jean Commune | Total | 3:heading" {
		t.Error(summary(l))
	}
}

// Allocations stand for time, which a busy machine would blur.
func TestCostIsLinear(t *testing.T) {
	for _, unit := range []string{"Ann Roux\n", "Ann\tRoux\t\t\n", "Ann Roux, ", "To: Ann\n Roux;\n", "Nom\tPrénom\nA\tB\n", "a \"", "\t"} {
		cost := func(n int) float64 {
			return testing.AllocsPerRun(1, func() { read(strings.Repeat(unit, n)) })
		}
		if small, large := cost(100), cost(400); large > 5*small {
			t.Errorf("%q: %v allocations for 100, and %v for 400", unit, small, large)
		}
	}
}

func BenchmarkRead(b *testing.B) {
	text := "Nom\tPrénom\tCommune\tCourriel\n"
	for i := range 600 {
		text += fmt.Sprintf("Marchand\tOdile\tSaint-Pierre\tp%d@example.org\n", i)
	}
	for b.Loop() {
		read(text)
	}
}
