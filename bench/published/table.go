package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

type chart struct {
	title  string
	series []string
	groups []group
}

// group is a table row, with one bar for each series.
type group struct {
	label string
	bars  []bar
}

type bar struct {
	value float64
	label string // the value with the table's precision
}

// figure matches a number and an optional remark. It allows no unit, so that "493 ms" cannot outgrow "3.5 s".
var figure = regexp.MustCompile(`^(\d+(?:\.\d+)?)(?: \(.*\))?$`)

// readChart reads columns of the Markdown table below an image. The image's alternative text is the title.
func readChart(page, image string, columns []string) (chart, error) {
	found := regexp.MustCompile(`!\[(.+)\]\(` + regexp.QuoteMeta(image) + `\)\s+(\|.*)\n\|-.*\n((?:\|.*\n)+)`).FindStringSubmatch(page)
	if found == nil {
		return chart{}, errors.New("the image does not appear directly above a table")
	}
	c, header := chart{title: found[1], series: columns}, splitRow(found[2])
	for line := range strings.Lines(found[3]) {
		row := splitRow(line)
		g := group{label: row[0]}
		for _, column := range columns {
			i := slices.Index(header, column)
			if i < 0 || i >= len(row) {
				return chart{}, fmt.Errorf("row %q has no column %q", g.label, column)
			}
			number := figure.FindStringSubmatch(row[i])
			if number == nil {
				return chart{}, fmt.Errorf("row %q: %q is not a plain number; put the unit in the title", g.label, row[i])
			}
			value, err := strconv.ParseFloat(number[1], 64)
			if err != nil {
				return chart{}, err
			}
			g.bars = append(g.bars, bar{value, number[1]})
		}
		c.groups = append(c.groups, g)
	}
	return c, nil
}

func splitRow(line string) []string {
	row := strings.Split(strings.Trim(line, "|\r\n"), "|")
	for i := range row {
		row[i] = strings.TrimSpace(row[i])
	}
	return row
}
