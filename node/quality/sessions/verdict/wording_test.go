package verdict

import (
	"regexp"
	"strings"
	"testing"

	"maille/proto/livekit"
	pb "maille/proto/sessions"
)

func TestNoTextNamesAnEnumValue(t *testing.T) {
	code := regexp.MustCompile(`[A-Z]{2}_|[A-Z]{5}|: \.`)
	for reason := range livekit.DisconnectReason_value {
		s := &pb.Session{LeaveReason: reason, JoinFailure: reason}
		for why := range livekit.ReconnectReason_value {
			s.Events = append(s.Events, &pb.Event{Name: "resume", Detail: why}, &pb.Event{Name: "takeover", Detail: why})
		}
		Explain(s)
		texts := []string{s.Ending.Text, Of(s).Text}
		for _, e := range s.Events {
			texts = append(texts, e.Text)
		}
		for _, text := range texts {
			if text == "" || code.MatchString(text) {
				t.Errorf("%s: %q", reason, text)
			}
		}
	}
}

func TestEndingTellsCrashesApart(t *testing.T) {
	const mismatch = "STATE_MISMATCH"
	crashOf := func(who string) []*pb.Event { return []*pb.Event{{Name: "crash", Detail: who}} }
	afterCrash := func(transport string) []*pb.Leg {
		return []*pb.Leg{{Node: "paris", LeaveReason: "NODE_FAILURE"}, {StartMs: 5, Node: "lyon", Transport: transport}}
	}
	for _, tt := range []struct {
		s     *pb.Session
		want  string
		crash bool
	}{
		{&pb.Session{Live: true}, "", false},
		{&pb.Session{LeaveReason: "NODE_FAILURE", Node: "paris"}, "Node paris crashed or lost power.", true},
		{&pb.Session{LeaveReason: mismatch, Node: "paris", Events: crashOf("node")}, "The session crashed on node paris", true},
		{&pb.Session{LeaveReason: mismatch, Events: crashOf("client")}, "The client crashed", true},
		{&pb.Session{LeaveReason: mismatch, Node: "lyon", Legs: afterCrash("")}, "Node paris crashed, and node lyon could not", true},
		{&pb.Session{LeaveReason: mismatch, Legs: afterCrash("udp")}, "The session could not continue", false},
		{&pb.Session{LeaveReason: "CLIENT_INITIATED", Legs: afterCrash("")}, "The participant left.", false},
	} {
		Explain(tt.s)
		if e := tt.s.Ending; !strings.HasPrefix(e.GetText(), tt.want) || e.GetCrash() != tt.crash || (e == nil) != (tt.want == "") {
			t.Errorf("%v: want %q", tt.s, tt.want)
		}
	}
	s := &pb.Session{Legs: afterCrash("udp"), Events: []*pb.Event{{TimeMs: 5, Name: "takeover", Detail: "RR_SIGNAL_DISCONNECTED"}}}
	if Explain(s); s.Events[0].Text != "Continued after node paris crashed" {
		t.Errorf("got %v", s.Events[0])
	}
}
