package telemetry

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"maille/relay"
)

func TestLongLogValuesAreTruncated(t *testing.T) {
	long := "x" + strings.Repeat("é", 1<<20)
	for _, terminal := range []bool{false, true} {
		var out bytes.Buffer
		log := slog.New(handler(&out, terminal, slog.LevelInfo))
		log.With("identity", long).Info("refused", "track", relay.TrackID(long), "err", errors.New(long), "last", "kept")
		if got := out.String(); len(got) > 16<<10 || strings.Count(got, "é…") != 3 || !strings.Contains(got, "kept") {
			t.Errorf("terminal %t: the line has %d bytes", terminal, len(got))
		}
		out.Reset()
		if log.Error("recovered from a panic", "stack", long); !strings.Contains(out.String(), long) {
			t.Errorf("terminal %t: the stack trace was truncated", terminal)
		}
	}
}
