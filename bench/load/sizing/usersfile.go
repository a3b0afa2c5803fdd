package sizing

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxFileSize is the size up to which callers read a file of users, in bytes. It allows 2 KiB for each region.
const MaxFileSize = 256 << 10

// The words that mark the headings of the two columns, and the rows that add up the others.
var (
	regionHeadings = []string{"region", "regions", "site", "sites"}
	usersHeadings  = []string{"users", "utilisateurs", "agents", "effectif", "effectifs"}
	totalNames     = []string{"total", "totals", "totaux", "subtotal"} // not "somme", which is also a place
)

// row is a record that is not empty.
type row struct {
	line  int
	cells []string
}

// columns says where the regions and their users are. width is the number of columns.
type columns struct {
	region, users, width int
	named                bool // by a heading
}

// ParseUsersFile parses a table of regions and their users, as spreadsheets export it. A heading names the two columns
// unless there are no others, and the rows above it are ignored. Errors start with file and the line.
func ParseUsersFile(file string, b []byte) (out []Users, err error) {
	if b, _, err = transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), b); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	for i, line := range bytes.Split(b, []byte("\n")) {
		if !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return nil, fmt.Errorf("%s:%d: this is not UTF-8 text; save the table as CSV UTF-8", file, i+1)
		}
	}
	rows, at := findTable(b)
	for _, r := range rows {
		cells := append(r.cells, make([]string, max(at.width-len(r.cells), 0))...)
		name := cells[at.region]
		if slices.ContainsFunc(strings.Split(slug(name), "-"), func(word string) bool { return slices.Contains(totalNames, word) }) {
			continue
		}
		if len(cells) > at.width {
			return nil, fmt.Errorf("%s:%d: found %d columns instead of %d; quote numbers that contain commas, and name the columns region and users",
				file, r.line, len(cells), at.width)
		}
		if out, err = appendUsers(out, name, cells[at.users]); err != nil {
			if !at.named && r.line == rows[0].line {
				err = fmt.Errorf("%w; in a heading, name the columns region and users", err)
			}
			return nil, fmt.Errorf("%s:%d: %w", file, r.line, err)
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("%s: the file has no regions; write a line such as paris,1200 for each", file)
	}
	return out, nil
}

// findTable returns the rows below the heading. Without one, it uses the first separator that splits the first row.
func findTable(b []byte) (rows []row, at columns) {
	for _, separator := range "\t;," {
		all := readRows(b, separator)
		for i, r := range all {
			at = columns{r.heading(regionHeadings), r.heading(usersHeadings), len(r.cells), true}
			if at.region >= 0 && at.users >= 0 && at.region != at.users {
				return all[i+1:], at
			}
		}
		if len(rows) == 0 || len(rows[0].cells) < 2 {
			rows = all
		}
	}
	return rows, columns{0, 1, 2, false}
}

// heading returns the first column that is named by one of the words, or else the first whose heading contains one, or -1.
func (r row) heading(words []string) int {
	known := func(word string) bool { return slices.Contains(words, word) }
	if i := slices.IndexFunc(r.cells, func(cell string) bool { return known(slug(cell)) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(r.cells, func(cell string) bool { return slices.ContainsFunc(strings.Split(slug(cell), "-"), known) })
}

// readRows leaves out comments, empty rows, and the empty cells at the end of a row.
func readRows(b []byte, separator rune) (rows []row) {
	r := csv.NewReader(bytes.NewReader(b))
	r.Comma, r.Comment, r.FieldsPerRecord, r.LazyQuotes, r.TrimLeadingSpace = separator, '#', -1, true, separator != '\t'
	for {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) { // with these settings, any text is valid
			return rows
		}
		for len(cells) > 0 && strings.TrimSpace(cells[len(cells)-1]) == "" {
			cells = cells[:len(cells)-1]
		}
		if len(cells) > 0 {
			line, _ := r.FieldPos(0)
			rows = append(rows, row{line, cells})
		}
	}
}
