package consensus

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft logs an unreachable peer with several different messages and on every heartbeat. The adapter rate-limits them
// all together.
func TestUnreachablePeerWarningsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := raftLogger(slog.New(slog.NewTextHandler(&out, nil)))
		lyon := raft.Server{ID: "lyon@x", Address: "lyon@x"}
		logFailures := func() {
			for range 50 {
				l.Error("failed to heartbeat to", "peer", raft.ServerAddress("lyon@x"), "backoff time", time.Second, "error", errors.New("EOF"))
				l.Error("failed to appendEntries to", "peer", lyon, "error", errors.New("EOF"))
				l.With("id", "x").Warn("failed to contact", "server-id", lyon.ID, "time", time.Second)
			}
		}
		logFailures()
		if n := strings.Count(out.String(), "\n"); n != 1 {
			t.Errorf("%d lines, want 1:\n%s", n, &out)
		}
		if want := `level=WARN msg="raft: failed to heartbeat to" peer=lyon "backoff time"=1s err=EOF`; !strings.Contains(out.String(), want) {
			t.Errorf("no %s in %s", want, &out)
		}
		l.Error("failed to heartbeat to", "peer", raft.ServerAddress("paris@y"))
		time.Sleep(unreachableWarnInterval)
		logFailures()
		if n := strings.Count(out.String(), "\n"); n != 3 {
			t.Errorf("%d lines, want one more for paris and one for later:\n%s", n, &out)
		}
	})
}

func TestRaftLinesGetOperatorLevels(t *testing.T) {
	for msg, want := range map[string]string{
		"no known peers, aborting election":         "",
		"pre-vote successful, starting election":    "",
		"failed to decode incoming command":         "",
		"peer has newer term, stopping replication": "",
		"election won": "",
		"removed ourself, transitioning to follower":       "INFO",
		"failed to contact quorum of nodes, stepping down": "WARN",
		"failed to append to logs":                         "ERROR",
	} {
		var out bytes.Buffer
		l := raftLogger(slog.New(slog.NewTextHandler(&out, nil)))
		switch want {
		case "", "ERROR":
			l.Error(msg)
		case "WARN":
			l.Warn(msg)
		default:
			l.Info(msg)
		}
		if want == "" && out.Len() > 0 || want != "" && !strings.Contains(out.String(), "level="+want) {
			t.Errorf("%q: %s, want %q", msg, &out, want)
		}
	}
}
