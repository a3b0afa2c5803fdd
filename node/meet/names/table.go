package names

import (
	"slices"
	"strings"
	"unicode"
)

// table is a list whose lines are one person each, in cells.
type table struct {
	all []row
	// rows are those from which the columns are inferred: neither titles, headings, sections nor totals.
	rows []row
	// headings is the index in all of the first row of headings, or -1.
	headings int
}

type row struct {
	line  int
	text  string
	cells []string
	// filled counts the cells that are not empty.
	filled int
}

func rowOf(line int, text string, separator rune) row {
	r := row{line: line, text: text, cells: split(text, separator)}
	for _, cell := range r.cells {
		if trim(cell) != "" {
			r.filled++
		}
	}
	return r
}

// The headings of the columns with names, as results of Key.
var (
	givenNames = []string{
		"prenom", "prenoms", "first name", "firstname", "forename", "given name", "vorname", "voornaam", "roepnaam",
		"rufname", "voorletters",
	}
	// infixes precede a Dutch family name.
	infixes     = []string{"tussenvoegsel", "tussenvoegsels", "voorvoegsel"}
	familyNames = []string{
		"nom", "noms", "de famille nom", "nom prenom", "et nom prenom", "complet nom", "name", "names", "full name",
		"display name", "last name", "lastname", "surname", "family name", "nachname", "familienname", "name vorname",
		"naam", "namen", "achternaam",
	}
	// memberNames can also be what a cell says about a person.
	memberNames = []string{
		"membre", "membres", "elu", "elus", "conseiller", "conseillers", "delegue", "delegues", "titulaire",
		"titulaires", "participant", "participants", "member", "members", "councillor", "councillors", "mitglied",
		"mitglieder", "teilnehmer", "lid", "leden", "raadslid", "deelnemer",
	}
)

// isHeading also accepts a heading that goes on, such as "Prénom de l'élu" or "Nom d'usage".
func isHeading(cell string, known []string) bool {
	words := strings.FieldsFunc(Fold(cell), isSeparator)
	isMember := func(word string) bool { return word == "usage" || slices.Contains(memberNames, word) }
	isOfMember := len(words) > 2 && slices.Contains(known, words[0]) && slices.ContainsFunc(words[2:], isMember)
	return slices.Contains(known, Key(cell)) || isOfMember
}

// nameColumns returns the columns that make up a name, in the order in which it is written, if the row has headings.
func (r row) nameColumns() (columns []int) {
	if r.filled < 2 || strings.Contains(r.text, "@") {
		return nil
	}
	cells := r.cells[:min(len(r.cells), columnLimit)]
	find := func(known []string) bool {
		i := slices.IndexFunc(cells, func(cell string) bool { return cell != "" && isHeading(cell, known) })
		if i >= 0 && !slices.Contains(columns, i) {
			columns = append(columns, i)
		}
		return i >= 0
	}
	find(givenNames)
	find(infixes)
	if !find(familyNames) && (len(columns) > 0 || areMostlyTerms(cells)) {
		find(memberNames)
	}
	return columns
}

// areMostlyTerms tells headings from "Paul Roux, Titulaire" and "Membres, 12".
func areMostlyTerms(cells []string) bool {
	var terms, ambivalent, values int
	for _, cell := range cells {
		switch p := phraseOf(cell); {
		case p.words == 0:
		case p.proper > 1:
			return false
		case p.has(term):
			terms++
		case p.has(homonym | filler):
			ambivalent++
		default:
			values++
		}
	}
	return terms > values && terms >= ambivalent
}

// headingsLimit is the number of rows above a table's headings.
const headingsLimit = 10

// tableOf parses pasted lines as a table. If they are not one, it returns false, and a line can list several people.
func tableOf(lines []string) (table, bool) {
	var guessed *table
	for _, separator := range "\t;," {
		switch t, ok := splitRows(lines, separator); {
		case ok && t.headings >= 0:
			return t, true
		case ok && guessed == nil && t.isRegular(separator):
			guessed = &t
		}
	}
	if guessed == nil {
		return table{}, false
	}
	return *guessed, true
}

// splitRows returns false if no person's row has several cells.
func splitRows(lines []string, separator rune) (t table, ok bool) {
	for i, line := range lines {
		if !isBlank(line) {
			t.all = append(t.all, rowOf(i+1, line, separator))
		}
	}
	top := t.all[:min(len(t.all), headingsLimit+1)]
	t.headings = slices.IndexFunc(top, func(r row) bool { return r.nameColumns() != nil })
	t.rows = slices.DeleteFunc(slices.Clone(t.all[t.headings+1:]), func(r row) bool { return namesNobody(r.text) })
	wide := slices.DeleteFunc(slices.Clone(t.rows), func(r row) bool { return r.filled < 2 })
	if 2*len(wide) > len(t.rows) {
		t.rows = wide
	}
	return t, len(wide) > 0
}

// isRegular reports whether rows without headings are one person each. Only a spreadsheet writes tabs, whereas a mail
// program writes the other separators too.
func (t *table) isRegular(separator rune) bool {
	if separator == '\t' {
		// A word processor puts a tab after a bullet, and a stray one does not make a table.
		isPlain := func(r row) bool { return len(r.cells) < 3 && !strings.Contains(withoutBullet(r.text), "\t") }
		return 2*len(slices.DeleteFunc(slices.Clone(t.rows), isPlain)) >= len(t.rows)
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

// guessNames chooses the name columns of a table without headings: the first text column that can hold names, and also
// the next if the first has single words.
func (t *table) guessNames() []int {
	texts := t.textColumns()
	columns := slices.DeleteFunc(slices.Clone(texts), func(column int) bool {
		// A cell that is merged over the rows of a section leaves most of its column empty.
		return 2*len(t.values(column)) <= len(t.rows) || t.mostly(column, func(cell string) bool {
			return isOffice(cell) || phraseOf(withoutRemark(nameIn(cell))).has(term)
		})
	})
	if len(columns) == 0 {
		columns = texts
	}
	isWhole := func(cell string) bool { return isFullName(cell) && phraseOf(cell).proper > 1 }
	if len(columns) > 1 && t.repeats(columns[0]) && !t.repeats(columns[1]) && t.mostly(columns[1], isWhole) {
		columns = columns[1:] // the first has towns or wards
	}
	if len(columns) > 0 && t.mostly(columns[0], isFullName) {
		return columns[:1]
	}
	return columns[:min(len(columns), 2)]
}

// values returns a column's cells that are not empty.
func (t *table) values(column int) (cells []string) {
	for _, r := range t.rows {
		if cell := trim(r.cell(column)); cell != "" {
			cells = append(cells, cell)
		}
	}
	return cells
}

// repeats reports whether a column has clearly fewer distinct values than a column of people.
func (t *table) repeats(column int) bool {
	values := t.values(column)
	slices.Sort(values)
	return 4*len(slices.Compact(values)) <= 3*len(values)
}

// holdsPeople reports whether a column seems to continue the list, or to name substitutes.
func (t *table) holdsPeople(column int) bool {
	if t.headings >= 0 {
		heading := t.all[t.headings].cell(column)
		return (isLabel(heading) || isHeading(heading, familyNames) || isHeading(heading, givenNames)) &&
			t.mostly(column, func(cell string) bool { return !isOffice(cell) && len(cell) > len("nein") })
	}
	return !t.repeats(column) && t.mostly(column, func(cell string) bool {
		return isFullName(cell) && !phraseOf(cell).has(term|homonym|number|preposition) && shapeOf(cell) != sentence
	})
}

func (t *table) read(r *reader) {
	var names, others []int
	if t.headings >= 0 {
		names = t.all[t.headings].nameColumns()
	} else {
		names = t.guessNames()
	}
	for _, column := range t.textColumns() {
		switch {
		case slices.Contains(names, column):
		case t.holdsPeople(column):
			others = append(others, column)
		default:
			i := slices.IndexFunc(t.rows, func(row row) bool { return nameIn(row.cell(column)) != "" })
			r.unusedColumns = append(r.unusedColumns, quote(nameIn(t.rows[i].cell(column))))
		}
	}
	for i, row := range t.all {
		if r.exceeded() {
			return
		}
		if columns := row.nameColumns(); columns != nil { // a section can have its own
			names = columns
			continue
		}
		if i < t.headings {
			r.candidates = append(r.candidates, row.title())
			continue
		}
		r.candidates = append(r.candidates, row.person(names))
		for _, column := range others {
			if cell := row.cell(column); nameIn(cell) != "" && row.filled > 1 && !slices.Contains(names, column) {
				r.collect(candidate{Entry: Entry{Line: row.line}, doubt: OtherColumn}, cell)
			}
		}
	}
}

// title reads a row above the headings.
func (r row) title() candidate {
	text := strings.Join(r.cells, " ")
	p := phraseOf(text)
	return candidate{
		Entry: Entry{Line: r.line, Text: text, Name: plainName(nameIn(text))}, addresses: text, doubt: Heading,
		nobody: p.has(term|number) && p.proper < 2 && !strings.Contains(text, "@"),
	}
}

func (r row) person(columns []int) candidate {
	c := candidate{Entry: Entry{Line: r.line, Text: r.text}, addresses: strings.Join(r.cells, " ")}
	c.lone, c.wide = r.filled == 1, r.filled > 1
	var words []string
	for _, column := range columns {
		if word := plainName(withoutBullet(nameIn(r.cell(column)))); word != "" {
			words = append(words, word)
		}
	}
	c.Name = strings.Join(words, " ")
	if c.lone {
		c.Text = trim(c.addresses)
	}
	if !c.hasAddress() && (c.Name == "" || c.lone && len(columns) > 1) {
		c.Name, c.doubt = plainName(c.addresses), Heading
	}
	return c
}
