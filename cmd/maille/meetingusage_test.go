package main

import (
	"strings"
	"testing"

	adminpb "maille/proto/admin"
)

func TestFrenchUsageKeepsItsByteOrderMark(t *testing.T) {
	res := &adminpb.UsageResponse{LabelCsvFr: []string{"\ufeffmois;libellé", "2027-01;justice"}}
	escapeMessage(res.ProtoReflect())
	var out strings.Builder
	if err := printUsageCSV(&out, res, true, true); err != nil || out.String() != "\ufeffmois;libellé\r\n2027-01;justice\r\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
