package sizing

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"maille/bench/load/france"
)

const (
	// maxRegions lets every region have two nodes in the largest cluster.
	maxRegions = 128
	// maxUsers is far above what one cluster serves, and keeps sums from overflowing.
	maxUsers = 10_000_000
)

// Users is the number of users in a region.
type Users struct {
	Region string
	Count  int
}

// France divides users among the regions of France in proportion to their populations.
func France(users int) (out []Users) {
	var total, counted float64
	for _, r := range france.Regions {
		total += r.Population
	}
	assigned := 0
	for _, r := range france.Regions {
		counted += r.Population
		count := int(math.Round(float64(users)*counted/total)) - assigned
		out, assigned = append(out, Users{r.Name, count}), assigned+count
	}
	return out
}

// ParseUsers parses a list such as "paris=1200,lyon=300", or the number of users in a single region.
func ParseUsers(text string) (out []Users, err error) {
	if !strings.Contains(text, "=") {
		count, err := ParseCount(text)
		return []Users{{"local", count}}, err
	}
	for part := range strings.SplitSeq(text, ",") {
		name, count, ok := strings.Cut(part, "=")
		if !ok {
			return nil, fmt.Errorf("%q has no number; write each region like paris=1200, without thousands separators", part)
		}
		if out, err = appendUsers(out, name, count); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func appendUsers(list []Users, name, count string) ([]Users, error) {
	region := slug(name)
	switch {
	case region == "":
		return nil, fmt.Errorf("the region with %q users has no name", count)
	case slices.ContainsFunc(list, func(u Users) bool { return u.Region == region }):
		return nil, fmt.Errorf("%s is listed twice; add up its users", region)
	case len(list) == maxRegions:
		return nil, fmt.Errorf("a plan has at most %d regions", maxRegions)
	}
	n, err := ParseCount(count)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", region, err)
	}
	return append(list, Users{region, n}), nil
}

// slug returns a name in lower case, with hyphens between its words and without accents.
func slug(name string) string {
	plain := strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Mn, unicode.Cf) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(name))
	return strings.Join(strings.FieldsFunc(plain, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }), "-")
}

// wholeNumber matches digits with or without thousands separators, and captures them without a zero fraction. Users are
// counted in whole numbers, so a separator before exactly three digits is never a decimal mark.
var wholeNumber = regexp.MustCompile(`^(\d+|[1-9]\d{0,2}(?:[ ,.'’]\d{3})+)(?:[.,]00?)?$`)

// ParseCount parses a number of users, as people and spreadsheets write it.
func ParseCount(text string) (int, error) {
	found := wholeNumber.FindStringSubmatch(strings.TrimSpace(norm.NFKC.String(text))) // NFKC replaces no-break spaces
	if found == nil {
		return 0, fmt.Errorf("%q is not a whole number of users, such as 1200", text)
	}
	n, err := strconv.Atoi(strings.Join(strings.FieldsFunc(found[1], func(r rune) bool { return !unicode.IsDigit(r) }), ""))
	if err != nil || n > maxUsers {
		return 0, fmt.Errorf("%s users exceed the limit of %d", text, maxUsers)
	}
	return n, nil
}

func checkUsers(list []Users) error {
	if !slices.ContainsFunc(list, func(u Users) bool { return u.Count > 0 }) {
		return errors.New("no region has users")
	}
	return nil
}
