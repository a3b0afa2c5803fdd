package names

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func read(text string) List {
	list, _ := Read(text, Hints{}, func(name string) string { return strings.Join(strings.Fields(name), " ") }, 60, 1000)
	return list
}

// summary has each entry, problem and unused column, separated by " | ".
func summary(l List) string {
	var parts []string
	for _, e := range l.Entries {
		parts = append(parts, strings.TrimSpace(e.Name+" "+e.Address))
	}
	for _, p := range l.Problems {
		parts = append(parts, fmt.Sprintf("%d:%s", p.Line, cmp.Or(string(p.Doubt), string(p.Reason))))
	}
	for _, cell := range l.Unused {
		parts = append(parts, "unused "+cell)
	}
	return strings.Join(parts, " | ")
}

func TestRead(t *testing.T) {
	const both = "Odile Marchand o@x.fr | Anne Le Gall a@x.fr"
	for _, tt := range []struct{ name, text, want string }{
		{"Outlook", `Odile Marchand <O@x.fr>; 'Anne Le Gall' <a@x.fr>; `, both},
		{"Outlook, quoted in a reply", `Odile Marchand <o@x.fr<mailto:o@x.fr>>; Anne Le Gall (a@x.fr) <a@x.fr>`, both},
		{
			"Outlook, family names first",
			`Marchand, Odile <o@x.fr>; "Le Gall; Anne" <a@x.fr>; c@x.fr; Le Roux, Jean Luc`,
			"Marchand, Odile o@x.fr | Le Gall; Anne a@x.fr | c@x.fr | Le Roux, Jean Luc",
		},
		{
			"Outlook, wrapped", "MARCHAND Odile; PETIT Bernard\r\nROUX Denis; MARTIN Chloé",
			"MARCHAND Odile | PETIT Bernard | ROUX Denis | MARTIN Chloé",
		},
		{"Thunderbird", `Odile Marchand <o@x.fr>, Anne Le Gall <a@x.fr>`, both},
		{
			"commas in names too", `Le Gall, Anne <a@x.fr>, Paul Roux, Odile Marchand <o@x.fr>`,
			"Le Gall, Anne a@x.fr | Paul Roux | Odile Marchand o@x.fr",
		},
		{"addresses alone", "o@x.fr, a@x.fr\nd'arc@x.fr", "o@x.fr | a@x.fr | d'arc@x.fr"},
		{"addresses with spaces between", "o@x.fr a@x.fr", "o@x.fr | a@x.fr"},
		{"a name before its address", "Odile Marchand - o@x.fr\nAnne Le Gall, a@x.fr", both},
		{"a sheet with headings", "Nom\tPrénom\tCommune\tCourriel\r\nMarchand\tOdile\tPau\to@x.fr\r\n" +
			"Le Gall\tAnne\tDax\ta@x.fr\r\n\t\t\t\r\n", both + " | unused Pau"},
		{"a sheet without headings", "1\tMme\tOdile\tMarchand\to@x.fr\n2\tMme\tAnne\tLe Gall\ta@x.fr", both},
		{"a sheet of full names", "Odile Marchand\tMaire\to@x.fr\nAnne Le Gall\t\ta@x.fr", both + " | unused Maire"},
		{
			"a sheet under a title",
			"Conseil 2027\t\t\nNom\tPrénom\tMail\nMarchand\tOdile\to@x.fr\nLe Gall\tAnne\ta@x.fr",
			both + " | unused Conseil 2027",
		},
		{
			"a sheet under two titles, with a total", "Conseil\n2027\nNom\tPrénom\nRoux\tPaul\nTotal\t1",
			"Paul Roux | 1:heading | unused 2027 | unused Total 1",
		},
		{
			"a cell with a line break", "Roux\tPaul\t\"Adjoint\naux finances\"\tp@x.fr\nBlanc\tLéa\t\tl@x",
			"Roux Paul p@x.fr | 3:invalid_address | unused Adjoint aux finances",
		},
		{
			"longer headings", "Nom de la commune\tNom du délégué\tPrénom du délégué\nPau\tRoux\tPaul",
			"Paul Roux | unused Pau",
		},
		{"other headings", "Commune\tConseillers\nPau\tPaul Roux", "Paul Roux | unused Pau"},
		{"CSV with offices", "Paul Roux;Maire\nLéa Blanc;Adjointe", "Paul Roux | Léa Blanc | unused Maire"},
		{"an office after an address", "Paul Roux <p@x.fr>, Maire", "Paul Roux p@x.fr"},
		{"a word after an address", "Paul Roux <p@x.fr>, Pau", "1:ambiguous"},
		{"a wrapped address", "Odile Marchand <o@x.fr>; Anne Le Gall\n<a@x.fr>;", both},
		{"addresses beside other people", "o@x.fr; Paul Roux\na@x.fr; Léa", "o@x.fr | Paul Roux | a@x.fr | Léa"},
		{"the end of a sentence", "Léa Blanc, Paul Roux, Luc Petit et Anne", "Léa Blanc | Paul Roux | 1:ambiguous"},
		{"a couple", "M. Martin\nMme Martin\nMadame Martin", "M. Martin | Mme Martin | 3:duplicate"},
		{"one column with its heading", "Nom\nOdile Marchand\nAnne", "Odile Marchand | Anne | unused Nom"},
		{"a missing address", "Odile\tMarchand\to@x.fr\nPaul\tRoux\t", "Odile Marchand o@x.fr | Paul Roux"},
		{"French CSV", "\ufeffNom de l'élu;Prénom de l'élu;Mél\nMarchand;Odile;o@x.fr\n\"Le Gall\";Anne;a@x.fr", both},
		{"English CSV", "First name,Last name,E-mail\nOdile,Marchand,o@x.fr\nAnne,Le Gall,a@x.fr", both},
		{"CSV without headings", "Odile;Marchand\nAnne;Le Gall", "Odile Marchand | Anne Le Gall"},
		{"names alone", "\n Odile\u00a0Marchand \n\nMarchand, Paul\n李明\n", "Odile Marchand | Marchand, Paul | 李明"},
		{"an agenda", "1.\tM. Paul Roux\n2) Anne Le Gall\n•\tChloé Martin\n- Léa", "M. Paul Roux | Anne Le Gall | " +
			"Chloé Martin | Léa"},
		{"a sentence", "Odile Marchand, Paul Roux, Anne Le Gall", "Odile Marchand | Paul Roux | Anne Le Gall"},
		{"namesakes", "Paul Roux (Pau)\nPaul Roux (Dax)\nAnne <a@x.fr>\nAnne <b@x.fr>", "Paul Roux (Pau) | " +
			"Paul Roux (Dax) | Anne a@x.fr | Anne b@x.fr"},
		{
			"duplicates", "Chloé Martin\nMARTIN Chloe\nAnn <a@x.fr>\nBob <A@x.fr>",
			"Chloé Martin | Ann a@x.fr | 2:duplicate | 4:duplicate",
		},
		{
			"faults", "Odile <odile@town>\n???\nChlo\ufffd Martin\nPaul Roux, Anne Petit\nAnn B" + strings.Repeat("a", 56),
			"1:invalid_address | 2:unreadable | 3:unreadable | 4:ambiguous | 5:too_long",
		},
	} {
		if got := summary(read(tt.text)); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

// Whatever the lines are, each address is accepted or its line is named, and each line has an entry or a problem.
func TestNoLineIsDropped(t *testing.T) {
	pieces := []string{
		"Anne", "Le Gall", "M.", "12", " ", " ", "\t", ";", ",", `"`, "<", ">", "(", "\n", "\n", "@",
		"-",
	}
	rapid.Check(t, func(t *rapid.T) {
		var text strings.Builder
		var addresses []string
		for i, piece := range rapid.SliceOf(rapid.SampledFrom(pieces)).Draw(t, "pieces") {
			if piece == "@" {
				addresses = append(addresses, fmt.Sprintf("a%d@x.fr", i))
				piece = " " + addresses[len(addresses)-1] + " "
			}
			text.WriteString(piece)
		}
		l, lines := read(text.String()), strings.Split(text.String(), "\n")
		joinBrokenLines(lines, make([]field, len(lines)))
		isNamed := func(line int) bool {
			return slices.ContainsFunc(l.Problems, func(p Problem) bool { return p.Line == line })
		}
		for _, address := range addresses {
			line := 1 + slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, address) })
			if !isNamed(line) && !slices.ContainsFunc(l.Entries, func(e Entry) bool { return e.Address == address }) {
				t.Fatalf("%q loses %s: %s", text.String(), address, summary(l))
			}
		}
		for i, line := range lines {
			accepted := slices.ContainsFunc(l.Entries, func(e Entry) bool { return e.Line == i+1 })
			if strings.Contains(line, "Anne") && !accepted && !isNamed(i+1) {
				t.Fatalf("%q loses line %d: %s", text.String(), i+1, summary(l))
			}
		}
	})
}

func TestReadGivesUpBeyondItsLimit(t *testing.T) {
	for _, separator := range []string{"\n", "; ", "\tadjoint\n", "\n-\n"} {
		for count, want := range map[int]bool{20: true, 21: false, 5000: false} {
			var text strings.Builder
			for i := range count {
				fmt.Fprintf(&text, "Ann Roux%d%s", i, separator)
			}
			cleaned := 0
			_, fits := Read(text.String(), Hints{}, func(name string) string { cleaned++; return name }, 60, 20)
			if fits != want || cleaned > 21 {
				t.Errorf("%d names with %q: fits is %v after %d were read", count, separator, fits, cleaned)
			}
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("Nom;Prénom\nRoux;Paul <p@x.fr>")
	f.Fuzz(func(t *testing.T, text string) {
		for _, e := range read(text).Entries {
			if e.Name == "" && e.Address == "" {
				t.Errorf("%q gives an empty entry", text)
			}
		}
	})
}

func TestFromAddress(t *testing.T) {
	if got := FromAddress("jean-luc.roux@example.org"); got != "Jean-Luc Roux" {
		t.Error(got)
	}
}

func TestCompare(t *testing.T) {
	for other, want := range map[string]Likeness{
		"MARTIN, Chloe": Same, "Mme Chloé Martin (invitée)": Same, "chloé": Partial, "C. Martin": Partial,
		"iPad de Chloé": Unlike, "Paul Martin": Unlike, "C. M.": Unlike, "": Unlike,
	} {
		a, b := Of("Chloé Martin"), Of(other)
		if Compare(a, b) != want || Compare(b, a) != want {
			t.Errorf("%q: %d, want %d", other, Compare(a, b), want)
		}
	}
}
