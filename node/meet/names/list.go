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
	// Doubt makes the problem a question, which Hints.Answers settles. Its Reason is Unreadable, because the page of
	// v1.4.0 fails on a reason that it does not know.
	Doubt Doubt `json:"doubt,omitempty"`
}

// List is what Read has found. Whatever is in none of its fields is a table's headings, an office or a phone number
// beside a name, a second mention of a person, or has no letter.
type List struct {
	Entries  []Entry
	Problems []Problem
	// Unused has the lines that name nobody, and one cell of each column that holds neither names nor addresses.
	Unused []string
}

// Hints is what the user has already said about a list.
type Hints struct {
	// Answers says whether a doubtful part belongs in the list, by the Text of its Problem.
	Answers map[string]bool
	// Known has names that are beyond doubt, such as those of the list that this one replaces.
	Known map[string]bool
}

const (
	// addressLimit is that of RFC 5321, in bytes.
	addressLimit = 254
	// quotationLimit is enough of a line to find it, in characters.
	quotationLimit = 120
	// linesPerEntry allows for a section or a bullet alone beside each person.
	linesPerEntry = 2
	// strayLimit allows for the further lines that name nobody, such as the text of an e-mail.
	strayLimit = 100
)

var (
	addressPattern = regexp.MustCompile(
		`(?i)(?:mailto:)?([\pL\pN_][\pL\pN_.+'’%&=-]*@[\pL\pN-]+(?:\.[\pL\pN-]+)+)`)
	// conjunction joins the last two names of a sentence.
	conjunction = regexp.MustCompile(`\s(?:et|and|und|en|&)\s`)
	brackets    = regexp.MustCompile(`<\s*>|\(\s*\)|\[\s*\]`)
	// dash separates a name from an office.
	dash = regexp.MustCompile(`\s[-–—]\s|:\s|\t`)
	// phoneNumber follows a name. It has more digits than a date or a range of years.
	phoneNumber = regexp.MustCompile(`[\s,;–-]+\+?(?:[ .()]{0,2}\d){9,15}\s*$`)
)

// Read accepts the recipients or the headers of an e-mail, the rows of a spreadsheet or a CSV file, and names alone. It
// leaves out what certainly names nobody, such as a total, and makes a Problem of what may not. clean prepares a name
// for display, and nameLimit is its greatest length in characters. Read gives up and returns false if the list has more
// than limit people. Its cost is linear in the length of the text.
func Read(text string, hints Hints, clean func(string) string, nameLimit, limit int) (List, bool) {
	r := reader{Hints: hints, clean: clean, nameLimit: nameLimit, limit: limit}
	lines := strings.Split(plainText.Replace(text), "\n")
	blank := make([]bool, len(lines))
	for i, line := range lines {
		blank[i] = isBlank(line)
	}
	of := readHeaders(lines)
	joinBrokenLines(lines, of)
	if len(slices.DeleteFunc(slices.Clone(lines), isBlank)) > r.candidateLimit() {
		return List{}, false
	}
	if r.gather(lines, of); r.exceeded() {
		return List{}, false
	}
	for i, c := range r.candidates {
		r.candidates[i].afterBlank = i > 0 && r.candidates[i-1].Line < c.Line && blank[c.Line-2]
	}
	judge(r.candidates, r.Known)
	judgeMail(r.candidates, of, r.Known)
	fits := r.settle()
	return r.List, fits
}

type reader struct {
	List
	Hints
	clean            func(string) string
	nameLimit, limit int
	candidates       []candidate
	// unusedColumns follow the unused lines.
	unusedColumns []string
}

func (r *reader) candidateLimit() int { return linesPerEntry*r.limit + strayLimit }

func (r *reader) exceeded() bool { return len(r.candidates) > r.candidateLimit() }

// gather finds the candidates, in the order of their lines.
func (r *reader) gather(lines []string, of []field) {
	body := slices.Clone(lines)
	for i, line := range lines {
		switch {
		case of[i] == noField:
			continue
		case of[i] != otherField:
			r.readLine(i+1, line)
		case !isBlank(line):
			r.collect(candidate{Entry: Entry{Line: i + 1}, nobody: true}, line)
		}
		body[i] = ""
	}
	if t, ok := tableOf(body); ok {
		t.read(r)
	} else {
		for i, line := range body {
			r.readLine(i+1, line)
		}
	}
	slices.SortStableFunc(r.candidates, func(a, b candidate) int { return cmp.Compare(a.Line, b.Line) })
}

// collect adds a candidate whose name and address are both in one text.
func (r *reader) collect(c candidate, text string) {
	name := nameIn(text)
	if !strings.Contains(text, `"`) {
		name = withoutOffice(phoneNumber.ReplaceAllString(name, ""))
	}
	c.Text, c.addresses, c.Name = text, text, plainName(name)
	r.candidates = append(r.candidates, c)
}

func plainName(text string) string {
	return strings.Join(strings.Fields(trim(strings.ReplaceAll(text, `""`, `"`))), " ")
}

// withoutOffice returns "Paul Roux" for "Paul Roux – maire" and for "Maire – Paul Roux".
func withoutOffice(name string) string {
	switch parts := dash.Split(name, 2); {
	case len(parts) < 2:
	case isFullName(parts[0]) && isOffice(parts[1]):
		return trim(parts[0])
	case isFullName(parts[1]) && isLabel(parts[0]):
		return trim(parts[1])
	}
	return name
}

// trim removes the brackets that an address has left, and the punctuation around a name.
func trim(name string) string {
	if strings.ContainsAny(name, "<([") { // Outlook nests them: <a@example.org<mailto:a@example.org>>
		name = brackets.ReplaceAllString(brackets.ReplaceAllString(name, ""), "")
	}
	return strings.TrimFunc(name, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"',:–-`, r) })
}

// roster finds duplicates. Two addresses tell namesakes apart.
type roster struct {
	addresses           map[string]bool
	all, withoutAddress Set
}

func (r *roster) has(e Entry) bool {
	return r.addresses[e.Address] ||
		e.Name != "" && (r.withoutAddress.Has(e.Name) || e.Address == "" && r.all.Has(e.Name))
}

func (r *roster) add(e Entry) {
	r.all.Add(e.Name)
	if e.Address == "" {
		r.withoutAddress.Add(e.Name)
		return
	}
	if r.addresses == nil {
		r.addresses = make(map[string]bool)
	}
	r.addresses[e.Address] = true
}

// settle makes an entry, a problem or an unused line of each candidate. It returns false beyond the limit.
func (r *reader) settle() bool {
	var certain, accepted roster
	flaws := make([]Reason, len(r.candidates))
	people := 0
	for i := range r.candidates {
		c := &r.candidates[i]
		isCertain := !c.nobody && c.doubt == "" && !c.echo
		if isCertain {
			if people++; people > r.limit {
				return false
			}
		}
		if flaws[i] = r.complete(c); isCertain {
			certain.add(c.Entry)
		}
	}
	for i, c := range r.candidates {
		belongs, answered := r.Answers[quote(c.Text)]
		switch {
		case c.nobody, c.doubt != "" && answered && !belongs:
			r.Unused = append(r.Unused, quote(c.Text))
		case c.echo && flaws[i] == "" && (certain.has(c.Entry) || accepted.has(c.Entry)):
		case c.doubt != "" && !answered:
			question := c.Problem(Unreadable)
			question.Doubt = c.doubt
			r.Problems = append(r.Problems, question)
		case flaws[i] != "":
			r.Problems = append(r.Problems, c.Problem(flaws[i]))
		case accepted.has(c.Entry):
			r.Problems = append(r.Problems, c.Problem(Duplicate))
		default:
			r.Entries = append(r.Entries, c.Entry)
			accepted.add(c.Entry)
		}
	}
	r.Unused = append(r.Unused, r.unusedColumns...)
	return len(r.Entries) <= r.limit
}

// complete gives a candidate its final name and address, and returns what is wrong with them, or "".
func (r *reader) complete(c *candidate) Reason {
	var found []string
	for _, match := range addressPattern.FindAllStringSubmatch(c.addresses, -1) {
		found = append(found, LowerASCII(strings.ReplaceAll(match[1], "’", "'")))
	}
	found = slices.Compact(found)
	c.Name = r.clean(c.Name)
	if len(found) > 0 {
		c.Address = found[0]
	}
	switch {
	case strings.ContainsRune(c.Text, utf8.RuneError):
		return Unreadable
	case strings.Contains(c.Name+addressPattern.ReplaceAllString(c.addresses, ""), "@"), len(c.Address) > addressLimit:
		return InvalidAddress
	case c.ambiguous, len(found) > 1,
		c.Address == "" && conjunction.MatchString(c.Name) && !strings.Contains(c.Text, `"`):
		return Ambiguous
	case c.Address == "" && !strings.ContainsFunc(c.Name, unicode.IsLetter):
		return Unreadable
	case utf8.RuneCountInString(c.Name) > r.nameLimit:
		return TooLong
	}
	return ""
}

// Problem returns the entry as one that is not accepted.
func (e Entry) Problem(why Reason) Problem {
	return Problem{Line: e.Line, Text: quote(cmp.Or(e.Text, e.Name)), Reason: why}
}

func quote(text string) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	return string(runes[:min(len(runes), quotationLimit)])
}
