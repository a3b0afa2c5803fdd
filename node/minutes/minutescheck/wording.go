package minutescheck

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// keywords compiles alternatives that match at the start of a word of normalised text.
func keywords(alternatives string) *regexp.Regexp {
	return regexp.MustCompile(`\b(?:` + alternatives + `)`)
}

func allOf(patterns ...*regexp.Regexp) []*regexp.Regexp { return patterns }

// matches is false for a nil pattern.
func matches(pattern *regexp.Regexp, text string) bool {
	return pattern != nil && pattern.MatchString(text)
}

var (
	thousands = regexp.MustCompile(`\b(\d)[ ,](\d{3})\b`)
	// idioms look like negations, but deny nothing.
	idioms = keywords(`(?:pas d|aucune|sans) (?:objection|opposition)|pas (?:plus|avant)|ne pas depasser|` +
		`ne (?:\w+ )?(?:depass|exced)\w+ pas|n excedant pas`)
	// contrast starts a clause about what was not chosen, and conjunction any other clause.
	contrast = keywords(`plutot qu|au lieu d|a la place d|en remplacement d|remplac(?:ant|e) l[ea]\b`)
	// earlier refers to a decision that the entry replaces.
	earlier     = keywords(`(?:decision|choix) (?:precedent|initial|anterieur)|premiere? (?:decision|choix)`)
	conjunction = keywords(`(?:et|mais|car|donc|puisque|au profit|en faveur|en raison|suite a|apres)\b`)
	// A verdict denies the subject of its whole sentence, and a negation only that of its clause.
	verdict = keywords(`rejet|refus|ecart|abandon|renonc|annul|declin|report|ajourn|repouss|defavorable|` +
		`(?:pas|non) (?:ete )?(?:retenu|adopte|approuve|accepte|valide|decide|tranche)|` +
		`(?:aucune|pas de) decision|non *$`)
	negation = keywords(`(?:pas|non|ne|n|aucune?|rien|contre)\b`)
)

// normalise returns lower-case words without accents. Punctuation that ends a clause becomes a comma.
func normalise(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Mn, r):
			return -1
		case unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		case strings.ContainsRune(",;:.()", r):
			return ','
		}
		return ' '
	}, norm.NFKD.String(text))
	return thousands.ReplaceAllString(strings.Join(strings.Fields(text), " "), "$1$2")
}

func clauses(text string) []string {
	text = idioms.ReplaceAllString(text, "")
	text = contrast.ReplaceAllString(text, ",pas ")
	return strings.Split(conjunction.ReplaceAllString(text, ","), ",")
}

// isAbout reports whether normalised text has the fact's subject.
func (f fact) isAbout(text string) bool {
	return !slices.ContainsFunc(f.subject, func(p *regexp.Regexp) bool { return !p.MatchString(text) })
}

// isDenied reports whether normalised text says that the fact's subject will not happen.
func (f fact) isDenied(text string) bool {
	for _, clause := range clauses(text) {
		subject, rival := f.subject[0].FindStringIndex(clause), matches(f.rival, clause)
		if subject == nil && (rival || earlier.MatchString(clause)) {
			continue
		}
		// In "déplacée du parc au gymnase", only the last of the two holds.
		if rival && f.ifAffirmed != "" && matches(f.rival, clause[subject[1]:]) {
			return true
		}
		if verdict.MatchString(clause) || matches(f.denied, clause) || subject != nil && negation.MatchString(clause) {
			return true
		}
	}
	return false
}
