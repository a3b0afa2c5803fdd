package score

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	frenchUnits = strings.Fields("zéro un deux trois quatre cinq six sept huit neuf dix onze douze treize quatorze " +
		"quinze seize dix-sept dix-huit dix-neuf")
	frenchTens   = strings.Fields("vingt trente quarante cinquante soixante")
	englishUnits = strings.Fields("zero one two three four five six seven eight nine ten eleven twelve thirteen " +
		"fourteen fifteen sixteen seventeen eighteen nineteen")
	englishTens = strings.Fields("twenty thirty forty fifty sixty seventy eighty ninety")

	// A number has at most nine digits, which may be grouped in thousands.
	frenchNumber  = regexp.MustCompile(`(\d{1,3}(?:\pZ000)+\b|\d{1,9})((?:ère|er|re|ième|ème|e)\b)?`)
	englishNumber = regexp.MustCompile(`\d{1,3}(?:,\d{3}){1,2}\b|\d{1,9}`)
	nonDigit      = regexp.MustCompile(`\D`)
)

func digitsOf(number string) int {
	n, _ := strconv.Atoi(nonDigit.ReplaceAllString(number, "")) // it saturates
	return n
}

func spellFrenchNumbers(text string) string {
	text = strings.NewReplacer("%", " pour cent ", "€", " euros ").Replace(text)
	return frenchNumber.ReplaceAllStringFunc(text, func(number string) string {
		spelt := inFrench(digitsOf(number))
		switch frenchNumber.FindStringSubmatch(number)[2] {
		case "":
		case "er":
			spelt = "premier"
		case "re", "ère":
			spelt = "première"
		default:
			spelt = strings.TrimSuffix(strings.TrimSpace(spelt), "e") + "ième"
			spelt = strings.NewReplacer("cinqième", "cinquième", "neufième", "neuvième").Replace(spelt)
		}
		return " " + spelt + " "
	})
}

func spellEnglishNumbers(text string) string {
	return englishNumber.ReplaceAllStringFunc(strings.ReplaceAll(text, "%", " percent "), func(number string) string {
		n := digitsOf(number)
		if len(number) == 4 && n > 1100 && n < 2100 && n%100 >= 10 { // a year
			return " " + inEnglish(n/100) + " " + inEnglish(n%100) + " "
		}
		return " " + inEnglish(n) + " "
	})
}

// unless spells n, except for the value that is not spoken, such as the 1 of "cent" or the 0 of "twenty".
func unless(silent, n int, spell func(int) string) string {
	if n == silent {
		return ""
	}
	return spell(n)
}

func inFrench(n int) string {
	switch {
	case n < 20:
		return frenchUnits[n]
	case n < 80:
		tens := min(n/10, 6)
		if n%10 == 1 {
			return frenchTens[tens-2] + " et " + frenchUnits[n-10*tens]
		}
		return frenchTens[tens-2] + " " + unless(0, n-10*tens, inFrench)
	case n < 100:
		return "quatre vingt " + unless(0, n-80, inFrench)
	case n < 1e3:
		return unless(1, n/100, inFrench) + " cent " + unless(0, n%100, inFrench)
	case n < 1e6:
		return unless(1, n/1e3, inFrench) + " mille " + unless(0, n%1e3, inFrench)
	}
	return inFrench(n/1e6) + " million " + unless(0, n%1e6, inFrench)
}

func inEnglish(n int) string {
	switch {
	case n < 20:
		return englishUnits[n]
	case n < 100:
		return englishTens[n/10-2] + " " + unless(0, n%10, inEnglish)
	case n < 1e3:
		return inEnglish(n/100) + " hundred " + unless(0, n%100, inEnglish)
	case n < 1e6:
		return inEnglish(n/1e3) + " thousand " + unless(0, n%1e3, inEnglish)
	}
	return inEnglish(n/1e6) + " million " + unless(0, n%1e6, inEnglish)
}
