package grounding

import (
	"math"
	"strconv"
	"strings"
)

// numerals has the French (also Belgian and Swiss) and English words. In another language, a figure matches only if
// the transcript has it in digits.
var numerals = func() map[string]float64 {
	values := make(map[string]float64)
	for value, words := range map[float64]string{
		0: "zero", 1: "un une one", 2: "deux two", 3: "trois three", 4: "quatre four", 5: "cinq five", 6: "six",
		7: "sept seven", 8: "huit eight", 9: "neuf nine", 10: "dix ten", 11: "onze eleven", 12: "douze twelve",
		13: "treize thirteen", 14: "quatorze fourteen", 15: "quinze fifteen", 16: "seize sixteen", 17: "seventeen",
		18: "eighteen", 19: "nineteen", 20: "vingt vingts twenty", 30: "trente thirty", 40: "quarante forty",
		50: "cinquante fifty", 60: "soixante sixty", 70: "septante seventy", 80: "huitante octante eighty",
		90: "nonante ninety", 100: "cent cents hundred", 1e3: "mille mil thousand k", 1e6: "million millions",
		1e9: "milliard milliards billion",
	} {
		for word := range strings.FieldsSeq(words) {
			values[word] = value
		}
	}
	return values
}()

var irregularOrdinals = map[string]float64{
	"premier": 1, "premiere": 1, "first": 1, "second": 2, "seconde": 2, "third": 3, "cinquieme": 5, "fifth": 5,
	"eighth": 8, "neuvieme": 9, "ninth": 9, "twelfth": 12, "twentieth": 20, "thirtieth": 30,
}

// numeral returns the value of a word such as "quinze" or "quinzième". An ordinal ends a number.
func numeral(key string) (value float64, ordinal, ok bool) {
	if value, ok := numerals[key]; ok {
		return value, false, true
	}
	if value, ok := irregularOrdinals[key]; ok {
		return value, true, true
	}
	for _, suffix := range []string{"ieme", "th"} {
		if stem, found := strings.CutSuffix(key, suffix); found && len(stem) > 2 {
			value = max(numerals[stem], numerals[stem+"e"])
			return value, true, value > 0
		}
	}
	return 0, false, false
}

// IsNumber reports whether an element of Keys is a figure or a numeral.
func IsNumber(key string) bool {
	_, _, isNumeral := numeral(key)
	return isNumeral || strings.IndexAny(key, "0123456789") == 0
}

// number is a figure in digits, in words or in both, such as "1,2 million".
type number struct {
	// readings has two values if the digits are ambiguous: "15.000" is 15 in English, and 15000 in German.
	readings []float64
	// first and last are indexes of words.
	first, last int
}

// numbersOf reads the longest possible number at each place, so "deux mille vingt" is neither 2000 nor 20.
func numbersOf(words []word) (numbers []number) {
	for at := 0; at < len(words); {
		readings, length := readNumber(words[at:])
		if length > 0 {
			numbers = append(numbers, number{readings, at, at + length - 1})
		}
		at += max(length, 1)
	}
	return numbers
}

func readNumber(words []word) (readings []float64, length int) {
	readings, length = digitReadings(words[0].key), 1
	if readings == nil {
		var value float64
		value, length = readInteger(words)
		if length == 0 {
			return nil, 0
		}
		fraction, more := readFraction(words[length:])
		readings, length = []float64{value + fraction}, length+more
	}
	if length < len(words) && !words[length].afterPause && numerals[words[length].key] >= 1e3 {
		for i := range readings {
			readings[i] *= numerals[words[length].key]
		}
		length++
	}
	for i, value := range readings {
		readings[i] = rounded(value)
	}
	return readings, length
}

// rounded removes floating-point error, so that "1,2 million" equals 1200000 as a map key.
func rounded(value float64) float64 { return math.Round(value*1e5) / 1e5 }

func digitReadings(key string) (readings []float64) {
	if key == "" || key[0] < '0' || key[0] > '9' {
		return nil
	}
	for _, marks := range [][2]string{{".", ","}, {",", "."}} { // between groups, and before the decimals
		integer, decimals, _ := strings.Cut(key, marks[1])
		groups := strings.Split(integer, marks[0])
		value, err := strconv.ParseFloat(strings.Join(groups, "")+"."+decimals, 64)
		if err == nil && (len(groups) == 1 || len(groups[len(groups)-1]) == 3) {
			readings = append(readings, value)
		}
	}
	return readings
}

// readFraction reads "virgule zéro cinq" or "point two five".
func readFraction(words []word) (fraction float64, length int) {
	if len(words) < 2 || words[0].key != "virgule" && words[0].key != "point" {
		return 0, 0
	}
	digits := ""
	for length = 1; length < len(words) && !words[length].afterPause; {
		group := words[length:]
		for i, w := range group[:min(len(group), maxGroupWords)] {
			if numerals[w.key] >= 1e3 { // it multiplies the whole number
				group = group[:i]
				break
			}
		}
		value, more := readInteger(group)
		if more == 0 {
			break
		}
		digits, length = digits+strconv.Itoa(int(value)), length+more
	}
	fraction, err := strconv.ParseFloat("0."+digits, 64)
	if digits == "" || err != nil {
		return 0, 0
	}
	return fraction, length
}

// maxGroupWords is the length of the longest number below 1000, "neuf cent quatre-vingt-dix-neuf", and a scale.
const maxGroupWords = 7

// readInteger reads numerals for as long as they form one number.
func readInteger(words []word) (value float64, length int) {
	total, group, lastScale := 0.0, 0.0, math.Inf(1)
	for i, w := range words {
		if i > 0 && w.afterPause {
			break
		}
		if i > 0 && i == length && (w.key == "et" || w.key == "and") {
			continue
		}
		v, ordinal, ok := numeral(w.key)
		units := math.Mod(group, 100)
		switch {
		case !ok, i > 0 && v == 0, i == 0 && w.key == "k", i > length && !joins(words[length].key, units, v):
			return total + group, length
		case v >= 1e3 && v < lastScale:
			total, group, lastScale = total+max(group, 1)*v, 0, v
		case v == 100 && group < 20:
			group = max(group, 1) * 100
		case v == 20 && units == 4:
			group += 80 - 4
		case v < 100 && (units == 0 || continues(units, v)):
			group += v
		default:
			return total + group, length
		}
		length = i + 1
		if ordinal || v == 0 {
			break
		}
	}
	return total + group, length
}

// continues reports whether v can follow the tens, as in "vingt-deux", "dix-sept" and "soixante-douze".
func continues(tens, v float64) bool {
	switch {
	case math.Mod(tens, 10) != 0:
		return false
	case tens == 10:
		return 7 <= v && v <= 9
	case tens == 60 || tens == 80:
		return v < 20
	}
	return v < 10
}

// joins reports whether a conjunction is part of a number, as in "vingt et un" and "a hundred and five".
func joins(conjunction string, units, next float64) bool {
	if conjunction == "et" {
		return units >= 20 && (next == 1 || next == 11)
	}
	return units == 0 && next < 100
}
