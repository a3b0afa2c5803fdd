package report

import (
	"cmp"
	"encoding/xml"
	"io"
	"slices"
	"strings"
)

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Seconds  float64     `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
	Notes    string      `xml:"system-out"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Failure *junitFailure `xml:"failure"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Details string `xml:",chardata"`
}

// junit writes a test case for each goal and one for the taints, so that it fails whenever the exit code is not 0.
func junit(w io.Writer, s *Summary) error {
	suite := junitSuite{
		Name: cmp.Or(s.Name, "maille bench"), Seconds: s.LengthMS / 1000,
		Notes: strings.Join(slices.Concat(s.Verdict.Findings, s.AcceptedTaints), "\n"),
	}
	add := func(name string, passed bool, message string) {
		c := junitCase{Name: name, Class: suite.Name}
		if !passed {
			c.Failure = &junitFailure{message, strings.Join(append([]string{message}, s.Verdict.Symptoms...), "\n")}
			suite.Failures++
		}
		suite.Cases, suite.Tests = append(suite.Cases, c), suite.Tests+1
	}
	for _, c := range s.Verdict.Checks {
		add(c.Goal, c.Met, c.Measured)
	}
	add("the measurements are reliable", len(s.Tainted) == 0, strings.Join(s.Tainted, "; "))
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	e := xml.NewEncoder(w)
	e.Indent("", "  ")
	return e.Encode(suite)
}
