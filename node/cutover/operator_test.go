package cutover

import (
	"context"
	"strings"
	"testing"

	"maille/node/cluster"
	cutoverpb "maille/proto/cutover"
)

func TestOnlyAnUnresponsiveNodeIsProposedForRemoval(t *testing.T) {
	for _, tt := range []struct {
		report           nodeReport
		warning, removal bool
	}{
		{report: nodeReport{node: "current", Report: &cutoverpb.Report{Current: true}}},
		{report: nodeReport{node: "without-cutover", err: cluster.ErrAbsent}},
		{report: nodeReport{node: "starting", Report: new(cutoverpb.Report)}, warning: true},
		{report: nodeReport{node: "down", err: context.DeadlineExceeded}, warning: true, removal: true},
	} {
		got := tt.report.releaseWarning()
		if (got != "") != tt.warning || strings.Contains(got, "maille node remove") != tt.removal {
			t.Errorf("%s: %q", tt.report.node, got)
		}
	}
}
