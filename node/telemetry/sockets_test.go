package telemetry

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"maille/relay/udp"
)

func TestSocketLog(t *testing.T) {
	var out strings.Builder
	l, refused := socketLog{log: slog.New(slog.NewTextHandler(&out, nil))}, errors.New("refused")
	for _, step := range []struct {
		second           int64
		forbidden, noGSO uint64
		steering         error
		want             string
	}{
		{0, 0, 0, nil, ""},
		{2, 0, 0, refused, "feature=steering err=refused"},
		{4, 0, 1, refused, "does not support GSO"},
		{6, 3, 2, refused, "reason=forbidden packets=3"},
		{8, 10, 3, refused, ""},
		{66, 10, 4, refused, "reason=forbidden packets=7"},
		{200, 10, 5, refused, ""},
	} {
		out.Reset()
		l.update(time.Unix(step.second, 0), map[string]uint64{"forbidden": step.forbidden, udp.NoGSO: step.noGSO}, map[string]error{"steering": step.steering})
		if got := out.String(); !strings.Contains(got, step.want) || strings.Count(got, "\n") != min(len(step.want), 1) {
			t.Errorf("at %d s: logged %q, want %q", step.second, got, step.want)
		}
	}
}
