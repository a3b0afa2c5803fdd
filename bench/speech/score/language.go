package score

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// markers are frequent words that belong to one of these languages only.
var markers = map[string][]string{
	"en": strings.Fields(`the and of that that's is it it's with to you your you're we they he she i i'm my this these
		for from have has had are were be been not don't didn't can can't would could should what when which who how
		because there there's then than at if just like know think well yeah yes thank about people very some our his`),
	"fr": strings.Fields(`le les et est une un je il elle nous vous ils que qui pas dans avec sur mais donc ça
		c'est j'ai ce cette oui ouais voilà alors parce très aussi être fait tout au`),
	"de": strings.Fields(`der das und ist nicht ich sie wir ein eine einen mit auf für zu auch aber dass haben habe
		wird sind nein noch oder wenn`),
	"es": strings.Fields(`el los las una pero por porque para muy está esto como sí gracias`),
	"it": strings.Fields(`che della sono questo perché anche più gli è grazie`),
	"pt": strings.Fields(`não uma você isso muito obrigado`),
}

// markerDistance is the maximum distance between two markers of one passage, in words.
const markerDistance = 5

var writtenWord = regexp.MustCompile(`[\pL\pM]+(?:'\pL+)?`)

// CanTellLanguage reports whether Foreign knows a language.
func CanTellLanguage(language string) bool { return markers[language] != nil }

// Foreign finds other languages in a text. A passage has at least two of their markers, or a word in another script.
// Single markers are returned apart, because speakers borrow words. Both come with their context.
func Foreign(language, text string) (passages, singleWords []string) {
	words := writtenWord.FindAllString(typography.Replace(strings.ToLower(text)), -1)
	for first := 0; first < len(words); first++ {
		weight, last := foreignness(language, words[first]), first
		if weight == 0 {
			continue
		}
		for i := first + 1; i < len(words) && i-last <= markerDistance; i++ {
			if more := foreignness(language, words[i]); more > 0 {
				weight, last = weight+more, i
			}
		}
		const context = 3 // words
		quote := strings.Join(slices.Concat(words[max(first-context, 0):first], []string{"["}, words[first:last+1],
			[]string{"]"}, words[last+1:min(last+1+context, len(words))]), " ")
		if weight > 1 {
			passages = append(passages, quote)
		} else {
			singleWords = append(singleWords, quote)
		}
		first = last
	}
	return passages, singleWords
}

func foreignness(language, word string) int {
	if strings.ContainsFunc(word, func(r rune) bool { return unicode.IsLetter(r) && !unicode.Is(unicode.Latin, r) }) {
		return 2
	}
	for other, words := range markers {
		if other != language && slices.Contains(words, word) {
			return 1
		}
	}
	return 0
}
