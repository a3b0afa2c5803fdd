package admin

import (
	"errors"
	"strings"
	"testing"
	"time"

	"maille/placement/consensus"
	adminpb "maille/proto/admin"
)

func TestPartialFailuresAreReported(t *testing.T) {
	fault, lost := errors.New("no field"), &adminpb.StatusResponse{Self: "paris"}
	for want, c := range map[string]struct {
		got    []*adminpb.Problem
		urgent bool
	}{
		"restart it":             {raftProblems("paris", fault, consensus.DiskState{}), true},
		"resumes by itself":      {raftProblems("paris", nil, consensus.DiskState{Stalled: time.Minute}), true},
		"its disk is slow":       {raftProblems("paris", nil, consensus.DiskState{Slow: true}), false},
		"paused for 7s":          {raftProblems("paris", nil, consensus.DiskState{Paused: 7 * time.Second}), false},
		"quic-go is not":         {windowProblems(fault), false},
		"no contact with lyon":   {quorumProblems(lost, "lyon"), true},
		"cluster has no leader:": {quorumProblems(lost, ""), true},
	} {
		if len(c.got) != 1 || !strings.Contains(c.got[0].Text+c.got[0].Next, want) || c.got[0].Urgent != c.urgent {
			t.Errorf("got %v, want %q, urgent: %v", c.got, want, c.urgent)
		}
	}
	for _, got := range [][]*adminpb.Problem{
		raftProblems("paris", nil, consensus.DiskState{}), windowProblems(nil),
		quorumProblems(&adminpb.StatusResponse{Quorum: true}, "lyon"),
	} {
		if got != nil {
			t.Errorf("a healthy node reports %v", got)
		}
	}
}
