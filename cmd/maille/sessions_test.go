package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
)

// historyNode has five sessions, and returns at most two per page. Its verdicts repeat the query.
type historyNode struct {
	meshrpc.UnimplementedAdminServer
}

func (historyNode) ListSessions(_ context.Context, req *sessionspb.ListRequest) (*sessionspb.ListResponse, error) {
	if req.Identity == "nobody" {
		return &sessionspb.ListResponse{Coverage: &sessionspb.Coverage{Disabled: []string{"nice"}, WithheldRegions: []string{"reunion"}}}, nil
	}
	res := &sessionspb.ListResponse{Coverage: &sessionspb.Coverage{Unreachable: []string{"lyon"}}}
	next, _ := strconv.Atoi(req.PageToken)
	if next == 0 {
		res.Coverage.Unreachable = []string{"brest", "lyon"}
	}
	for end := min(next+min(int(req.Limit), 2), 5); next < end; next++ {
		res.Sessions = append(res.Sessions, &sessionspb.Session{
			Sid: fmt.Sprint("PA_", next), Identity: req.Identity, Room: req.Room, Node: "paris", EndMs: 90_000,
			Ending:  &sessionspb.Ending{Text: "The client crashed.", Crash: next == 1},
			Verdict: &sessionspb.Verdict{Quality: sessionspb.Quality_POOR, Text: fmt.Sprintln(req.Prefix, req.PoorOnly, req.UntilMs-req.SinceMs)},
		})
	}
	if next < 5 {
		res.NextPageToken = strconv.Itoa(next)
	}
	return res, nil
}

func (historyNode) ShowSession(_ context.Context, req *sessionspb.ShowRequest) (*sessionspb.ShowResponse, error) {
	res := &sessionspb.ShowResponse{Coverage: &sessionspb.Coverage{Unreachable: []string{"lyon"}}}
	if req.Sid == "PA_1" {
		res.Session = &sessionspb.Session{
			Identity: "u-7", UserName: "Ada", Room: "m-1", Title: "Budget", LeaveReason: "STATE_MISMATCH", Ending: &sessionspb.Ending{Text: "The client crashed."},
			Events: []*sessionspb.Event{{Name: "resume", Detail: "RR_UNKNOWN", Text: "Reconnected"}}, Legs: []*sessionspb.Leg{{Placement: "cidr", PlacementText: "It is listed"}},
		}
	}
	if req.Sid != "PA_0" {
		return res, nil
	}
	res.Session = &sessionspb.Session{
		Sid: req.Sid, Identity: hostile, LeaveReason: "CLIENT_INITIATED", Client: &sessionspb.Client{Sdk: "JS", Version: "2.25", Os: hostile},
		JoinSteps: []*sessionspb.JoinStep{{Name: "ice", DurationMs: 40}}, Legs: []*sessionspb.Leg{{Node: "paris", Placement: "region hint", DtlsVersion: "1.3", KeyExchange: "X25519MLKEM768"}},
	}
	for range 720 {
		res.Samples = append(res.Samples, &sessionspb.Sample{})
	}
	res.Samples[317] = &sessionspb.Sample{
		Quality: sessionspb.Quality_POOR, Cause: sessionspb.Cause_DOWNLINK, RttMs: 80, DownLossPermille: 305, UpKbps: 900, DownKbps: 120,
		EstimateKbps: 150, LayerWanted: 3, LayerSent: 1,
	}
	return res, nil
}

func (historyNode) ListNetworks(context.Context, *sessionspb.NetworksRequest) (*sessionspb.NetworksResponse, error) {
	return &sessionspb.NetworksResponse{Networks: []*sessionspb.Network{
		{Prefix: "192.0.2.0/24", Sessions: 4, PoorSessions: 2, Totals: &sessionspb.Totals{SampledMs: 240_000, PoorMs: 60_000, RttSumMs: 90, RttSamples: 3}},
		{Prefix: "2001:db8::/48", Sessions: 1, FailedJoins: 1},
	}}, nil
}

func (historyNode) EraseSessions(_ context.Context, req *sessionspb.EraseRequest) (*sessionspb.EraseResponse, error) {
	return &sessionspb.EraseResponse{Pending: []string{"node-of-" + req.Identity}}, nil
}

func TestSessionsOutput(t *testing.T) {
	run := commandsAgainst(t, historyNode{})
	for _, tt := range []struct {
		args, absent string
		want         []string
	}{
		{"--identity ada --room standup --network 192.0.2.0/24 --poor --since 7d --until 6d", "raise --limit", []string{
			"PA_4", "1m30s ada standup paris POOR 192.0.2.0/24 true 86400000", "history of brest, lyon;",
		}},
		{"--limit 3", "PA_3", []string{"POOR false 0", "POOR The client crashed. false 0", "PA_2", "the newest 3"}},
		{"--identity nobody", "SESSION", []string{"no sessions found", "turned off on nice", "may not leave reunion"}},
		{"--since soon", "PA_0", []string{`error: --since: "soon" is not a time`}},
		{"show PA_0", "join failure", []string{
			"client JS 2.25, restart", "ice 40ms", "1.3 X25519MLKEM768 region hint", "CLIENT_INITIATED", "worst of 30 samples", "POOR 80ms 0% / 30.5% 900 / 120 150 low / high", "history of lyon",
		}},
		{"show PA_1", "_", []string{"u-7 (Ada)", "m-1 (Budget)", "Reconnected", "leave reason The client crashed.", "It is listed"}},
		{"show PA_0 --all", "worst of", []string{"downlink"}},
		{"show PA_9 --json", "{", []string{`error: session "PA_9" not found`, "history of lyon"}},
		{"networks", "NaN", []string{"192.0.2.0/24 1m0s 25.0% 4 2 0 30.0ms", "2001:db8::/48 0s - 1 0 1 -"}},
		{"erase ada", "error", []string{"history of ada, except on node-of-ada"}},
		{"erase", "erased", []string{"needs the identity"}},
	} {
		out, err := run("sessions " + tt.args)
		if err != nil {
			out += "error: " + err.Error()
		}
		for _, want := range tt.want {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), want) || strings.Contains(out, tt.absent) {
				t.Errorf("sessions %s: want %q and no %q in:\n%s", tt.args, want, tt.absent, out)
			}
		}
	}
}

func TestSessionsTextStaysText(t *testing.T) {
	run := commandsAgainst(t, historyNode{})
	for _, args := range [][]string{{"--identity", hostile}, {"--room", hostile}, {"show", "PA_0"}, {"erase", hostile}} {
		if out, err := run("sessions", args...); err != nil || strings.ContainsAny(out, controls) || !strings.Contains(out, escape(hostile)) {
			t.Errorf("%q: %q, %v", args, out, err)
		}
	}
	out, _ := run("sessions --json --limit 0 --identity", hostile)
	res := new(sessionspb.ListResponse)
	if protojson.Unmarshal([]byte(out), res) != nil || strings.ContainsAny(out, controls) || len(res.Sessions) != 5 || res.Sessions[4].Identity != hostile {
		t.Errorf("--json: %q", out)
	}
}

// cobra would show only one of a command and a manual page that share a name.
func TestHelpTopicsDifferFromCommands(t *testing.T) {
	seen := make(map[string]bool)
	for _, c := range root().Commands() {
		if seen[c.Name()] {
			t.Errorf("%s is both a command and a manual page; rename the page in topicName", c.Name())
		}
		seen[c.Name()] = true
	}
}
