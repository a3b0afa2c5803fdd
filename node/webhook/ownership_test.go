package webhook

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestOwnership(t *testing.T) {
	start := time.Unix(1000, 0)
	type step struct {
		after time.Duration // time since the previous step
		there string        // other live nodes
		want  string        // runs, excluding the current one
	}
	for name, steps := range map[string][]step{
		"lyon is there": {{0, "brest lyon", ""}, {time.Hour, "brest lyon", "paris/0"}},
		"the first of those alive": {
			{0, "lyon rennes", "paris/0"}, {takeoverDelay, "rennes", "paris/0"}, {takeoverDelay - 1, "rennes", "paris/0"}, {1, "rennes", "lyon/1 paris/0"},
		},
		"another is first": {{0, "brest", "paris/0"}, {2 * takeoverDelay, "brest", "paris/0"}, {0, "", "lyon/1 paris/0"}},
		"lyon comes back":  {{0, "", "paris/0"}, {takeoverDelay, "", "lyon/1 paris/0"}, {0, "lyon", "paris/0"}, {takeoverDelay, "", "paris/0"}},
	} {
		t.Run(name, func(t *testing.T) {
			d, now := newOwnership("paris/1", start), start
			if name != "lyon is there" {
				now = now.Add(takeoverDelay) // skip the delay for the node's own previous run
			}
			for i, s := range steps {
				now = now.Add(s.after)
				mine := d.runs([]string{"paris/0", "paris/1", "lyon/1"}, strings.Fields(s.there), now)
				if !mine["paris/1"] {
					t.Fatal("the node does not deliver its own events")
				}
				delete(mine, "paris/1")
				if got := strings.Join(slices.Sorted(maps.Keys(mine)), " "); got != s.want {
					t.Errorf("step %d: %q, want %q", i, got, s.want)
				}
			}
		})
	}
}

func TestTakenOver(t *testing.T) {
	before := map[string]bool{"paris/1": true, "brest/1": true}
	after := map[string]bool{"paris/1": true, "paris/0": true, "brest/1": true, "lyon/1": true, "lyon/2": true}
	if got := takenOver(before, after, "paris"); !slices.Equal(got, []string{"lyon"}) {
		t.Error(got)
	}
}
