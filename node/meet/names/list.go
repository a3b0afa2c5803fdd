package names

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Entry is one person of a list. It has a name, an address or both.
type Entry struct {
	Name, Address string
	// Text is what the list has for the person, and Line its number from 1.
	Text string
	Line int
}

// Reason is why a part of a list is not accepted. The values appear in the API.
type Reason string

const (
	Unreadable     Reason = "unreadable" // it has no letter, or a damaged one
	InvalidAddress Reason = "invalid_address"
	Ambiguous      Reason = "ambiguous" // it may name one person or several
	TooLong        Reason = "too_long"
	Duplicate      Reason = "duplicate"
	// NoAddress is for callers that need one.
	NoAddress Reason = "no_address"
)

// Problem names a part of a list that is not accepted.
type Problem struct {
	Line   int    `json:"line"`
	Text   string `json:"text"`
	Reason Reason `json:"reason"`
}

// List is what Read has found. Every line but a table's headings and the empty ones is in Entries or in Problems.
type List struct {
	Entries  []Entry
	Problems []Problem
	// Unused has a table's title, and one cell of each column that holds neither names nor addresses.
	Unused []string
}

const (
	// addressLimit is that of RFC 5321, in bytes.
	addressLimit = 254
	// quotationLimit is enough of a line to find it, in characters.
	quotationLimit = 120
)

var (
	addressPattern = regexp.MustCompile(
		`(?i)(?:mailto:)?([\pL\pN_][\pL\pN_.+'’%&=-]*@[\pL\pN-]+(?:\.[\pL\pN-]+)+)`)
	// bullet is what a word processor or an agenda puts before a name.
	bullet = regexp.MustCompile(`^\s*(?:[-–—•·*▪◦]+|\d{1,4}[.)°]?\s)\s*`)
	// quotedCell is a cell whose quotes are still open at the end of its line.
	quotedCell = regexp.MustCompile(`(?:^|[\t;,])"[^"]*$`)
	// conjunction joins the last two names of a sentence.
	conjunction = regexp.MustCompile(`\s(?:et|and|und|&)\s`)
	brackets    = regexp.MustCompile(`<\s*>|\(\s*\)|\[\s*\]`)
	lineBreak   = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\v", "\n", "\u2028", "\n", "\ufeff", "", "\u200b", "")
)

// Read accepts the recipients of a mail program, the rows of a spreadsheet or a CSV file, and names alone. clean
// prepares a name for display, and nameLimit is its greatest length in characters. Read gives up and returns false if
// the entries and the problems exceed limit.
func Read(text string, clean func(string) string, nameLimit, limit int) (List, bool) {
	lines := joinBrokenLines(strings.Split(lineBreak.Replace(text), "\n"))
	if len(slices.DeleteFunc(slices.Clone(lines), isBlank)) > linesPerEntry*limit+titleLimit+1 {
		return List{}, false
	}
	r := reader{clean: clean, nameLimit: nameLimit, limit: limit, addresses: make(map[string]bool)}
	if t, ok := tableOf(lines); ok {
		t.read(&r)
		return r.List, !r.exceeded()
	}
	for i, line := range lines {
		if !isBlank(line) {
			r.readLine(i+1, bullet.ReplaceAllString(line, ""))
		}
	}
	return r.List, !r.exceeded()
}

// linesPerEntry allows for lines that name nobody, such as a bullet alone.
const linesPerEntry = 2

func isBlank(line string) bool { return strings.Trim(line, " \u00a0\t;,\"") == "" }

// brokenLineLimit exceeds the lines of a postal address in one cell.
const brokenLineLimit = 8

// joinBrokenLines joins a quoted cell that has line breaks, and an address that a mail program has wrapped away
// from its name. The lines that it has taken are left empty, so that the others keep their numbers.
func joinBrokenLines(lines []string) []string {
	isOpen := func(line string) bool { return strings.Count(line, `"`)%2 == 1 }
	join := func(first, last int) {
		lines[first] = strings.Join(lines[first:last+1], " ")
		clear(lines[first+1 : last+1])
	}
	for i := range lines {
		following := lines[i+1 : min(i+brokenLineLimit, len(lines))]
		if n := slices.IndexFunc(following, isOpen); n >= 0 && isOpen(lines[i]) && quotedCell.MatchString(lines[i]) {
			join(i, i+1+n)
		}
	}
	isWrapped := func(i int) bool {
		last, _ := utf8.DecodeLastRuneInString(strings.TrimSpace(lines[i]))
		lastPart := lines[i][strings.LastIndexAny(lines[i], ";,")+1:]
		endsWithName := (unicode.IsLetter(last) || last == '"') && !strings.Contains(lastPart, "@")
		return endsWithName && i+1 < len(lines) && strings.HasPrefix(strings.TrimSpace(lines[i+1]), "<")
	}
	first := 0
	for i := range lines {
		if !isWrapped(i) {
			join(first, i)
			first = i + 1
		}
	}
	return lines
}

type reader struct {
	List
	clean            func(string) string
	nameLimit, limit int
	// These find duplicates. Two addresses tell namesakes apart.
	addresses           map[string]bool
	all, withoutAddress Set
}

func (r *reader) exceeded() bool { return len(r.Entries)+len(r.Problems) > r.limit }

// readLine reads people who are separated by semicolons, or by commas.
func (r *reader) readLine(number int, line string) {
	parts := split(line, ';')
	for _, part := range parts {
		if r.exceeded() {
			return
		}
		people, certain := splitAtCommas(part)
		if !certain && (len(parts) == 1 || strings.Contains(part, "@")) {
			r.refuse(Entry{Line: number, Text: part}, Ambiguous)
			continue
		}
		for _, person := range people {
			if strings.TrimSpace(person) != "" && !r.exceeded() {
				r.add(Entry{Line: number, Text: person}, addressPattern.ReplaceAllString(person, ""), person)
			}
		}
	}
}

// splitAtCommas keeps "Martin, Chloé" together. It is not certain about "Le Gall, Anne Marie", which it also keeps.
func splitAtCommas(text string) (people []string, certain bool) {
	pieces := slices.DeleteFunc(split(text, ','), func(p string) bool { return strings.TrimSpace(p) == "" })
	if !strings.Contains(text, "@") {
		fullNames := !slices.ContainsFunc(pieces, func(p string) bool { return !isFullName(p) })
		if fullNames && len(pieces) > 2 {
			return pieces, true
		}
		return []string{text}, len(pieces) < 2 || len(pieces) == 2 && !fullNames
	}
	if nameIn(text) == "" && !strings.ContainsAny(text, "<(") { // spaces alone can separate addresses
		return addressPattern.FindAllString(text, -1), true
	}
	var pending []string
	for i, piece := range pieces {
		pending = append(pending, piece)
		// A full name is a person, unless it is the family name in "Le Gall, Anne <anne@example.org>".
		startsName := i+1 < len(pieces) && (!isFullName(piece) || !isFullName(nameIn(pieces[i+1])))
		if strings.Contains(piece, "@") || !startsName || len(pending) > 1 {
			people, pending = append(people, strings.Join(pending, ",")), nil
		}
	}
	last := people[len(people)-1] // a single word after an address is rather an office than a person
	return people, strings.Contains(last, "@") || isFullName(last)
}

func nameIn(text string) string { return trim(addressPattern.ReplaceAllString(text, "")) }

func isFullName(text string) bool {
	return len(slices.DeleteFunc(strings.Fields(text), isTitle)) > 1
}

// split ignores a separator within double quotes.
func split(text string, separator rune) (parts []string) {
	start, quoted := 0, false
	balanced := strings.Count(text, `"`)%2 == 0
	for i, r := range text {
		switch {
		case r == '"' && balanced:
			quoted = !quoted
		case r == separator && !quoted:
			parts, start = append(parts, text[start:i]), i+1
		}
	}
	return append(parts, text[start:])
}

// trim removes the brackets that an address has left, and the punctuation around a name.
func trim(name string) string {
	for range 2 { // Outlook nests them: <a@example.org<mailto:a@example.org>>
		name = brackets.ReplaceAllString(name, "")
	}
	return strings.TrimFunc(name, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"',:–-`, r) })
}

// add accepts or refuses one person, whose address is somewhere in addresses.
func (r *reader) add(e Entry, name, addresses string) {
	var found []string
	for _, match := range addressPattern.FindAllStringSubmatch(addresses, -1) {
		found = append(found, LowerASCII(strings.ReplaceAll(match[1], "’", "'")))
	}
	found = slices.Compact(found)
	e.Name = r.clean(trim(strings.ReplaceAll(name, `""`, `"`)))
	if len(found) > 0 {
		e.Address = found[0]
	}
	switch {
	case strings.ContainsRune(e.Text, utf8.RuneError):
		r.refuse(e, Unreadable)
	case strings.Contains(e.Name+addressPattern.ReplaceAllString(addresses, ""), "@"), len(e.Address) > addressLimit:
		r.refuse(e, InvalidAddress)
	case len(found) > 1, e.Address == "" && conjunction.MatchString(e.Name) && !strings.Contains(e.Text, `"`):
		r.refuse(e, Ambiguous)
	case e.Address == "" && !strings.ContainsFunc(e.Name, unicode.IsLetter):
		r.refuse(e, Unreadable)
	case utf8.RuneCountInString(e.Name) > r.nameLimit:
		r.refuse(e, TooLong)
	case r.addresses[e.Address], r.withoutAddress.Has(e.Name), e.Address == "" && r.all.Has(e.Name):
		r.refuse(e, Duplicate)
	default:
		r.Entries = append(r.Entries, e)
		r.addresses[e.Address] = e.Address != ""
		r.all.Add(e.Name)
		if e.Address == "" {
			r.withoutAddress.Add(e.Name)
		}
	}
}

func (r *reader) refuse(e Entry, why Reason) {
	r.Problems = append(r.Problems, e.Problem(why))
}

// Problem returns the entry as one that is not accepted.
func (e Entry) Problem(why Reason) Problem {
	return Problem{Line: e.Line, Text: quote(cmp.Or(e.Text, e.Name)), Reason: why}
}

func quote(text string) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	return string(runes[:min(len(runes), quotationLimit)])
}
