package sdp

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A parsed line takes 32 bytes however short it is, and is kept for as long as its connection.
func TestLinesAreLimited(t *testing.T) {
	sections := func(n int, lines string) string {
		var out strings.Builder
		out.WriteString(sdpOf())
		for mid := range n {
			out.WriteString(strings.Join(videoSection(fmt.Sprint(mid), lines), "\r\n"))
		}
		return out.String()
	}
	for name, c := range map[string]struct {
		text string
		want error
	}{
		"a browser's lines in all sections": {sections(MaxSections, strings.Repeat("a=rtcp-fb:96 nack\r\n", 200)), nil},
		"empty lines":                       {sections(1, strings.Repeat("\n", MaxAnswerBytes/2)), ErrLimit},
		"short lines":                       {sections(100, strings.Repeat("a=\n", 10_000)), ErrLimit},
	} {
		if _, err := Check(c.text, AnswerBounds); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
