package names

import (
	"slices"
	"strings"
	"unicode"
)

// table is a list whose lines are one person each, in cells.
type table struct {
	rows []row
	// names has the columns that make up a name, in the order in which it is written.
	names []int
	// titles are the rows above the headings.
	titles []row
}

type row struct {
	line  int
	text  string
	cells []string
}

// The headings of the columns with names, as results of Key.
var (
	givenNames = []string{"prenom", "prenoms", "first name", "firstname", "given name", "vorname", "voornaam"}
	otherNames = []string{
		"nom", "noms", "de famille nom", "nom prenom", "et nom prenom", "complet nom", "membre", "membres", "elu",
		"elus", "conseiller", "conseillers", "delegue", "delegues", "titulaire", "titulaires", "participant",
		"participants", "members", "name", "full name", "display name", "last name", "lastname",
		"surname", "family name", "member", "nachname", "naam", "achternaam",
	}
)

// isHeading also accepts a heading that goes on, such as "Prénom de l'élu" or "Nom d'usage".
func isHeading(cell string, known []string) bool {
	words := strings.FieldsFunc(Fold(cell), isSeparator)
	isMember := func(word string) bool { return word == "usage" || slices.Contains(otherNames, word) }
	isOfMember := len(words) > 2 && slices.Contains(known, words[0]) && slices.ContainsFunc(words[2:], isMember)
	return slices.Contains(known, Key(cell)) || isOfMember
}

// tableOf parses pasted lines as a table. If they are not one, it returns false, and a line can list several people.
func tableOf(lines []string) (table, bool) {
	for _, separator := range "\t;," {
		var t table
		for i, line := range lines {
			if !isBlank(line) {
				t.rows = append(t.rows, row{i + 1, line, split(line, separator)})
			}
		}
		if len(t.rows) == 0 {
			break
		}
		hasCells := slices.ContainsFunc(t.rows, func(r row) bool { return len(r.cells) > 1 })
		if (hasCells || separator == ',') && t.readHeadings() {
			return t, true
		}
		if hasCells && t.isRegular(separator) {
			t.guessNames()
			return t, true
		}
	}
	return table{}, false
}

// titleLimit is the number of rows above a table's headings.
const titleLimit = 4

// readHeadings takes the columns from the first row, or from a later one if only titles in a single cell precede it.
func (t *table) readHeadings() bool {
	isTitle := func(r row) bool {
		return strings.TrimRight(r.text, "\t;,") == r.cells[0] && !strings.Contains(r.text, "@")
	}
	at := max(0, slices.IndexFunc(t.rows, func(r row) bool { return !isTitle(r) }))
	if at > titleLimit || len(t.rows[at].cells) == 1 {
		at = 0
	}
	for _, known := range [][]string{givenNames, otherNames} {
		if i := slices.IndexFunc(t.rows[at].cells, func(cell string) bool { return isHeading(cell, known) }); i >= 0 {
			t.names = append(t.names, i)
		}
	}
	if len(t.names) > 0 {
		t.titles, t.rows = t.rows[:at], t.rows[at+1:]
	}
	return len(t.names) > 0
}

// isRegular reports whether rows without headings are one person each. Only a spreadsheet writes tabs, whereas a mail
// program writes the other separators too.
func (t *table) isRegular(separator rune) bool {
	filled := func(r row) bool { return len(r.cells) > 1 && trim(r.cells[0]) != "" && trim(r.cells[1]) != "" }
	if separator == '\t' {
		return slices.ContainsFunc(t.rows, func(r row) bool {
			return filled(r) && !bullet.MatchString(r.cells[0]+" ") || len(r.cells) > 2
		})
	}
	irregular := func(r row) bool {
		return len(r.cells) != len(t.rows[0].cells) || strings.Count(r.text, "@") > 1 || strings.Contains(r.text, "<")
	}
	if len(t.rows) < 2 || slices.ContainsFunc(t.rows, irregular) {
		return false
	}
	// A mail program writes a space after its separator, and a spreadsheet does not. A person types a name first.
	spaced := slices.ContainsFunc(t.rows, func(r row) bool { return strings.HasPrefix(r.cells[1], " ") })
	addresses := t.columnOfAddresses()
	return addresses > 0 || !spaced && (addresses == 0 || separator == ';')
}

// columnOfAddresses returns -1 if there is none.
func (t *table) columnOfAddresses() int {
	isAddress := func(cell string) bool { return strings.Contains(cell, "@") && nameIn(cell) == "" }
	for column := range t.width() {
		if t.mostly(column, isAddress) {
			return column
		}
	}
	return -1
}

func (t *table) width() (width int) {
	for _, r := range t.rows {
		width = max(width, min(len(r.cells), columnLimit))
	}
	return width
}

// columnLimit exceeds the columns of an address book's export. Further ones are only searched for addresses.
const columnLimit = 100

func (r row) cell(column int) string {
	if column >= len(r.cells) {
		return ""
	}
	return r.cells[column]
}

// mostly reports whether more than half of a column's cells that are not empty pass a test.
func (t *table) mostly(column int, test func(cell string) bool) bool {
	balance := 0
	for _, r := range t.rows {
		if column >= len(r.cells) { // one wide row must not multiply the cost of all others
			continue
		}
		switch cell := trim(r.cell(column)); {
		case cell == "":
		case test(cell):
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// textColumns leaves out numbers, titles and addresses.
func (t *table) textColumns() (columns []int) {
	for column := range t.width() {
		if t.mostly(column, func(cell string) bool {
			return strings.ContainsFunc(nameIn(cell), unicode.IsLetter) && !isTitle(cell)
		}) {
			columns = append(columns, column)
		}
	}
	return columns
}

// guessNames chooses the name columns of a table without a header: the first text column, and also the second if the
// first has single words.
func (t *table) guessNames() {
	t.names = t.textColumns()
	if len(t.names) > 0 && t.mostly(t.names[0], isFullName) {
		t.names = t.names[:1]
	}
	t.names = t.names[:min(len(t.names), 2)]
}

func (t *table) read(r *reader) {
	for _, row := range t.rows {
		var words []string
		for _, column := range t.names {
			words = append(words, nameIn(row.cell(column)))
		}
		isFigure := func(cell string) bool { return cell != "" && !strings.ContainsFunc(cell, unicode.IsLetter) }
		if e := (Entry{Line: row.line, Text: row.text}); slices.ContainsFunc(words, isFigure) { // such as a total
			r.refuse(e, Unreadable)
		} else {
			r.add(e, strings.Join(words, " "), strings.Join(row.cells, " "))
		}
	}
	for _, title := range t.titles {
		r.Unused = append(r.Unused, quote(title.cells[0]))
	}
	for _, column := range t.textColumns() {
		i := slices.IndexFunc(t.rows, func(row row) bool { return nameIn(row.cell(column)) != "" })
		if !slices.Contains(t.names, column) {
			r.Unused = append(r.Unused, quote(nameIn(t.rows[i].cell(column))))
		}
	}
}
