package upgrade

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"maille/placement/state"
)

// A cluster of v1.4.0 stays in store format 1 for an hour if one of its nodes restarts during its first seconds.
func TestStoreFormat(t *testing.T) {
	if *olderBinary == "" || *newerBinary == "" {
		t.Skip("needs -older and -newer; run make upgrade-test")
	}
	older, newer := release{name: "older", binary: *olderBinary}, release{name: "newer", binary: *newerBinary}
	t.Run("a follower is upgraded and rolled back", func(t *testing.T) {
		t.Parallel()
		s := startInFormat1(t, older)
		for _, to := range []release{newer, older} {
			stop(t, s.nodes[1])
			s.addRule(s.nodes[2])
			s.nodes[1].start(to)
			s.checkFormat(2)
		}
	})
	t.Run("all nodes are stopped, and one returns late", func(t *testing.T) {
		t.Parallel()
		s := startInFormat1(t, older)
		stop(t, s.nodes...)
		for _, n := range s.nodes[1:] {
			n.start(newer)
		}
		eventually(t, func() error { return s.nodes[1].hasFormat(2) })
		s.addRule(s.nodes[1])
		s.nodes[0].start(newer)
		s.checkFormat(2)
	})
	t.Run("the older release joins a new cluster", func(t *testing.T) {
		t.Parallel()
		s := newScenario(t, newer)
		s.startAndFill(newer)
		s.checkFormat(2)
		stop(t, s.nodes[0])
		must(t, os.RemoveAll(filepath.Join(s.nodes[0].dir, "data")))
		s.nodes[0].start(older)
		s.checkFormat(2)
	})
}

// startInFormat1 restores an empty snapshot on the first node, which becomes the leader and counts as restarted.
func startInFormat1(t *testing.T, r release) *scenario {
	s, snapshot := newScenario(t, r), filepath.Join(t.TempDir(), "snapshot")
	must(t, os.WriteFile(snapshot, state.New().Encode(), 0o600))
	run(t, r, "cluster", "snapshot", "restore", "-c", s.nodes[0].configPath(), snapshot, "--yes")
	s.startAndFill(r)
	s.checkFormat(1)
	return s
}

func (s *scenario) addRule(via *node) { s.createRule(via, "+33699", fmt.Sprint(2000+len(s.rules))) }

// checkFormat checks that every node has a store format, and knows all data after a write through each.
func (s *scenario) checkFormat(format int) {
	s.t.Helper()
	s.check()
	for _, n := range s.nodes {
		eventually(s.t, func() error { return n.hasFormat(format) })
		s.addRule(n)
	}
	s.check()
}

func (n *node) hasFormat(format int) error {
	_, metrics, err := n.request(http.MethodGet, adminPort, "/metrics", "", nil)
	if err == nil && !bytes.Contains(metrics, fmt.Appendf(nil, "\nmaille_store_format %d\n", format)) {
		err = fmt.Errorf("%v does not have store format %d", n, format)
	}
	return err
}
