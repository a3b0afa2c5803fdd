package names

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

var (
	// bullet is what a word processor, an agenda or a quoted reply puts before a name. "A." is rather an initial.
	bullet = regexp.MustCompile(
		`^\s*(?:[-–—•·*▪◦●○■□☐☑✓✔➢►>\x{f0a7}\x{f0b7}]+|o\t|\(?[a-z]\)\s|(?:[Nn]° ?|[#(])?\d{1,3}(?:\.\d{1,2})?` +
			`(?:(?:[.)°/]| ?[-–:])?(?:\s|$)|[.)]\B|[.)](\pL+(?:\s|$))))\s*`)
	// quotedCell is a cell whose quotes are still open at the end of its line.
	quotedCell = regexp.MustCompile(`(?:^|[\t;,])"[^"]*$`)
	// plainText has one kind of line break and of space, and no invisible characters.
	plainText = strings.NewReplacer(
		"\r\n", "\n", "\r", "\n", "\v", "\n", "\f", "\n", "\u2028", "\n", "\u00a0", " ", "\u202f", " ",
		"\ufeff", "", "\u200b", "", "\u00ad", "")
)

func isBlank(line string) bool { return strings.Trim(line, " \t;,\">") == "" }

func withoutBullet(line string) string { return bullet.ReplaceAllString(line, "$1") }

// brokenLineLimit exceeds the lines of a postal address in one cell.
const brokenLineLimit = 8

// joinBrokenLines joins a quoted cell that has line breaks, and a recipient whom a mail program has wrapped. The lines
// that it has taken are left empty, so that the others keep their numbers.
func joinBrokenLines(lines []string, of []field) {
	isOpen := func(line string) bool { return strings.Count(line, `"`)%2 == 1 }
	join := func(first, last int) {
		lines[first] = strings.Join(lines[first:last+1], " ")
		clear(lines[first+1 : last+1])
	}
	first := 0
	for i := range lines {
		if i+1 == len(lines) || of[i] != of[i+1] || !isWrapped(lines[i], lines[i+1], of[i] != noField) {
			join(first, i)
			first = i + 1
		}
	}
	for i := range lines {
		following := lines[i+1 : min(i+brokenLineLimit, len(lines))]
		if n := slices.IndexFunc(following, isOpen); n >= 0 && isOpen(lines[i]) && quotedCell.MatchString(lines[i]) {
			join(i, i+1+n)
		}
	}
}

// isWrapped reports whether the last person of a line continues on the next.
func isWrapped(line, next string, inHeader bool) bool {
	last, _ := utf8.DecodeLastRuneInString(strings.TrimSpace(line))
	at := strings.LastIndexAny(line, ";,")
	end, start := line[at+1:], next[:strings.IndexAny(next+";", ";,")]
	switch {
	case last == '<', inHeader && strings.HasPrefix(next, " "):
		return true
	case !unicode.IsLetter(last) && !strings.ContainsRune(`"'.`, last), strings.Contains(end, "@"), isBlank(next):
		return false
	case strings.HasPrefix(strings.TrimSpace(next), "<"):
		return true
	}
	isRecipients := inHeader || strings.Contains(line, "<") && strings.Contains(start, "<")
	return at >= 0 && isRecipients && !(isFullName(end) && isFullName(nameIn(start)))
}

// readLine finds people who are separated by semicolons, or by commas.
func (r *reader) readLine(number int, line string) {
	line = strings.TrimRight(line, " \t")
	if !strings.ContainsFunc(line, func(r rune) bool { return !isSeparator(r) || r == '?' || r == utf8.RuneError }) {
		return // a rule, or a bullet alone
	}
	text := withoutBullet(line)
	c := candidate{Entry: Entry{Line: number}, numbered: text != line}
	if namesNobody(line) {
		r.collect(c, line)
		return
	}
	if label, rest, ok := strings.Cut(text, ":"); ok && isLabel(label) && !isBlank(rest) {
		text, c.echo = rest, true
	}
	parts := split(text, ';')
	for _, part := range parts {
		people, certain := splitAtCommas(part)
		// The commas of a sentence do not separate people.
		if p := phraseOf(part); len(people) > 1 && !strings.Contains(part, "@") && p.has(preposition) {
			people, certain = []string{part}, false
		}
		if c.ambiguous = !certain && (len(parts) == 1 || strings.Contains(part, "@")); c.ambiguous {
			people = []string{part}
		}
		for _, person := range people {
			if r.exceeded() {
				return
			}
			if strings.TrimSpace(person) != "" {
				r.collect(c, person)
			}
		}
	}
}

// splitAtCommas keeps "Martin, Chloé" together. It is not certain about "Le Gall, Anne Marie", which it also keeps.
func splitAtCommas(text string) (people []string, certain bool) {
	var pieces []string
	for _, piece := range split(text, ',') {
		follows := len(pieces) > 0 && (isFullName(pieces[len(pieces)-1]) || strings.Contains(pieces[len(pieces)-1], "@"))
		if strings.TrimSpace(piece) != "" && !(follows && isOffice(piece)) {
			pieces = append(pieces, piece)
		}
	}
	if !strings.Contains(text, "@") {
		fullNames := !slices.ContainsFunc(pieces, func(p string) bool { return !isFullName(p) })
		if fullNames && len(pieces) > 2 {
			return pieces, true
		}
		return []string{strings.Join(pieces, ",")}, len(pieces) < 2 || len(pieces) == 2 && !fullNames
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

func nameIn(text string) string {
	if strings.Contains(text, "@") {
		text = addressPattern.ReplaceAllString(text, "")
	}
	return trim(text)
}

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
