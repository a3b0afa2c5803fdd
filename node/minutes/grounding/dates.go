package grounding

import (
	"fmt"
	"slices"
	"strings"
)

// months has their names in the languages of the pages. "May" and "march" are verbs too, so they count only beside a
// day.
var months = []string{
	"janvier january januar januari", "fevrier february februar februari", "mars march marz maart", "avril april",
	"mai may mei", "juin june juni", "juillet july juli", "aout august augustus", "septembre september",
	"octobre october oktober", "novembre november", "decembre december dezember",
}

var weekdays = strings.Fields(`lundi mardi mercredi jeudi vendredi samedi dimanche
	monday tuesday wednesday thursday friday saturday sunday
	montag dienstag mittwoch donnerstag freitag samstag sonntag
	maandag dinsdag woensdag donderdag vrijdag zaterdag zondag`)

var monthNumbers = func() map[string]int {
	numbers := make(map[string]int)
	for i, names := range months {
		for name := range strings.FieldsSeq(names) {
			numbers[name] = i + 1
		}
	}
	return numbers
}()

func isCalendarWord(key string) bool {
	return monthNumbers[key] > 0 && key != "may" && key != "march" || slices.Contains(weekdays, key)
}

type day struct{ month, day int }

// date is a day of a month, in words or in digits.
type date struct {
	// readings has two days for "03/04".
	readings []day
	year     int // only if it is in the same word
	// first and last are indexes of words.
	first, last int
}

// dateFillers can stand between a day and its month, as in "1er mars" and "the 15th of March".
var dateFillers = strings.Fields("er st nd rd th of the")

func datesOf(words []word, numbers []number) (dates []date) {
	for i, w := range words {
		var a, b, c int
		if !strings.ContainsAny(w.key, "-/") {
			continue
		}
		_, _ = fmt.Sscan(strings.NewReplacer("-", " ", "/", " ").Replace(w.key), &a, &b, &c) // the year is optional
		if strings.Contains(w.key, "-") {
			dates = append(dates, date{[]day{{b, c}}, a, i, i})
		} else {
			dates = append(dates, date{[]day{{b, a}, {a, b}}, c, i, i})
		}
	}
	monthBeside := func(at, step int) (month, index int) {
		for at += step; 0 <= at && at < len(words); at += step {
			if !slices.Contains(dateFillers, words[at].key) {
				return monthNumbers[words[at].key], at
			}
		}
		return 0, 0
	}
	for _, n := range numbers {
		if n.readings[0] < 1 || n.readings[0] > 31 {
			continue
		}
		month, at := monthBeside(n.last, 1)
		if month == 0 && !words[n.first].afterPause {
			month, at = monthBeside(n.first, -1)
		}
		if month > 0 {
			dates = append(dates, date{[]day{{month, int(n.readings[0])}}, 0, min(n.first, at), max(n.last, at)})
		}
	}
	return dates
}
