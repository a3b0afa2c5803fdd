package migrate

import (
	"slices"
	"strings"
)

// Outcome says what became of a setting.
type Outcome string

// Outcomes of a setting.
const (
	Translated  Outcome = "translated"
	Unnecessary Outcome = "unnecessary"
	Unsupported Outcome = "unsupported"
	// Attention marks a translated or unnecessary setting that may still require an action by the operator.
	Attention Outcome = "check"
	// refused marks a restriction that cannot be enforced. It is reported as an error.
	refused Outcome = "refused"
)

// A rule handles a group of related keys.
type rule struct {
	// keys is separated by spaces. A suffix gives the key's shape, and no suffix means a number or text.
	keys    string
	outcome Outcome
	// text is shown in the manual, and in the report for each key that apply does not report itself.
	text string
	// apply, if any, runs even if none of the keys is set, because LiveKit's defaults differ from ours.
	apply func(*translation)
}

type shape string

const (
	scalar  shape = ""
	boolean shape = "?"
	// A structured value is a list, a map or a range. LiveKit's server has no flag or variable for it.
	structured shape = "[]"
)

// A table describes the configuration of one program.
type table struct {
	program  string
	rules    []rule
	shapes   map[string]shape
	sections map[string]bool
}

func newTable(program string, rules ...[]rule) *table {
	t := &table{program: program, rules: slices.Concat(rules...), shapes: make(map[string]shape), sections: make(map[string]bool)}
	for _, r := range t.rules {
		for word := range strings.FieldsSeq(r.keys) {
			key := strings.TrimRight(word, "?[]")
			t.shapes[key] = shape(word[len(key):])
			for i, c := range key {
				if c == '.' {
					t.sections[key[:i]] = true
				}
			}
		}
	}
	return t
}

func (r rule) names() (keys []string) {
	for word := range strings.FieldsSeq(r.keys) {
		keys = append(keys, strings.TrimRight(word, "?[]"))
	}
	return keys
}

// in prefixes each of keys with a section.
func in(section, keys string) string {
	return " " + section + "." + strings.Join(strings.Fields(keys), " "+section+".") + " "
}

// copied returns a rule that copies one value to the native key to.
func copied[T any](key, to string, read func(*translation, string) T) rule {
	r := rule{keys: key, outcome: Translated, text: "`" + to + "`"}
	from := r.names()[0]
	r.apply = func(t *translation) {
		if t.has(from) {
			t.set(to, read(t, from), from)
		}
	}
	return r
}

// sameNumbers returns a rule for numbers that have the same keys in both programs. lowest replaces smaller values.
func sameNumbers(keys string, lowest int64, text string) rule {
	return rule{keys, Translated, text, func(t *translation) {
		for key := range strings.FieldsSeq(keys) {
			if t.has(key) {
				t.set(key, max(t.count(key), lowest), key)
			}
		}
	}}
}
