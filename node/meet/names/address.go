package names

import (
	"slices"
	"strings"
)

func isAddress(word string) bool {
	local, domain, _ := strings.Cut(word, "@")
	return local != "" && domain != ""
}

// HasAddress reports whether a word of a name looks like an email address.
func HasAddress(name string) bool {
	return strings.Contains(name, "@") && slices.ContainsFunc(strings.Fields(name), isAddress)
}

// WithoutAddress returns a name that other participants may see. If it has nothing but addresses, the result is
// FromAddress of the first.
func WithoutAddress(name string) string {
	if !HasAddress(name) {
		return name
	}
	if rest := slices.DeleteFunc(strings.Fields(name), isAddress); len(rest) > 0 {
		return strings.Join(rest, " ")
	}
	return FromAddress(strings.TrimLeft(strings.TrimSpace(name), `<("`))
}
