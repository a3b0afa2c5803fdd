package main

import (
	"io"
	"strings"
	"testing"

	adminpb "maille/proto/admin"
)

func TestFailedInstallationFailsRotation(t *testing.T) {
	res := &adminpb.CertificatesResponse{Nodes: []*adminpb.Renewal{{Node: "lyon"}, {Node: "paris", Error: "has a full disk"}}}
	for _, asJSON := range []bool{false, true} {
		a := adminFlags{asJSON: asJSON}
		if err := a.reportRenewals(io.Discard, res, true, nil); err == nil || !strings.Contains(err.Error(), "paris has a full disk") {
			t.Errorf("JSON %v: got %v", asJSON, err)
		}
	}
}
