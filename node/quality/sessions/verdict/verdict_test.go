package verdict

import (
	"regexp"
	"testing"

	roompb "maille/proto/room"
	pb "maille/proto/sessions"
)

func TestRate(t *testing.T) {
	speaker := func(identity string, main bool, loss uint32) Source {
		return Source{Identity: identity, Main: main, Uplink: &roompb.UplinkHealth{LossPermille: loss}}
	}
	over := func(l *roompb.LinkHealth) Upstream {
		l.From, l.FromRegion, l.To, l.ToRegion = "p1", "paris", "lyon", "lyon"
		return Upstream{Links: []*roompb.LinkHealth{{From: "brest"}, l}}
	}
	ada := Upstream{Sources: []Source{speaker("bob", true, 40), speaker("ada", true, 300)}}
	busy := []*roompb.NodeHealth{{Node: "p1", ShedLevel: 3}}
	const good, link = "GOOD NONE ", " REGION_LINK paris (p1) to lyon"
	for name, tt := range map[string]struct {
		sample *pb.Sample
		up     Upstream
		want   string
	}{
		"below all thresholds":     {&pb.Sample{RttMs: 299, UpLossPermille: 29, DownLossPermille: 29, UpCongestedPercent: 29}, Upstream{}, good},
		"some uplink loss":         {&pb.Sample{UpLossPermille: 30}, Upstream{}, "FAIR UPLINK "},
		"congested uplink":         {&pb.Sample{UpCongestedPercent: 40, RttMs: 900}, Upstream{}, "POOR UPLINK "},
		"lost feedback":            {&pb.Sample{UpLossPermille: 80, DownLimited: true, EstimateKbps: 100}, Upstream{}, "POOR UPLINK "},
		"loss in both directions":  {&pb.Sample{UpLossPermille: 100, DownLossPermille: 200}, Upstream{}, "POOR DOWNLINK "},
		"limited downlink":         {&pb.Sample{DownLimited: true, EstimateKbps: 1500}, Upstream{}, "FAIR DOWNLINK "},
		"very limited downlink":    {&pb.Sample{DownLimited: true, EstimateKbps: 200}, Upstream{}, "POOR DOWNLINK "},
		"worst speaker":            {&pb.Sample{AudioGapPermille: 400, DownLossPermille: 40}, ada, "POOR SPEAKER_UPLINK ada"},
		"worse than the speaker":   {&pb.Sample{DownLossPermille: 400}, ada, "POOR DOWNLINK "},
		"thumbnail":                {&pb.Sample{}, Upstream{Sources: []Source{speaker("ada", false, 300)}}, "FAIR SPEAKER_UPLINK ada"},
		"distant region":           {&pb.Sample{}, over(&roompb.LinkHealth{RttMs: 320}), good},
		"lossy link":               {&pb.Sample{AudioGapPermille: 200}, over(&roompb.LinkHealth{LossPermille: 60}), "POOR" + link},
		"repaired link":            {&pb.Sample{}, over(&roompb.LinkHealth{RepairedPermille: 60}), "FAIR" + link},
		"congested link":           {&pb.Sample{LayerWanted: 3}, over(&roompb.LinkHealth{ShedPermille: 700}), "POOR" + link},
		"congested link, no video": {&pb.Sample{}, over(&roompb.LinkHealth{ShedPermille: 700}), good},
		"link down":                {&pb.Sample{}, over(&roompb.LinkHealth{Down: true}), "POOR" + link},
		"busy node that keeps up":  {&pb.Sample{NodeCpuPercent: 99, NodeShedLevel: 1, LayerWanted: 3}, Upstream{}, good},
		"shedding":                 {&pb.Sample{NodeShedLevel: 5, LayerWanted: 3}, Upstream{}, "POOR NODE_OVERLOAD lyon"},
		"shedding, no video":       {&pb.Sample{NodeShedLevel: 5}, Upstream{}, good},
		"throttled node":           {&pb.Sample{NodeStallMs: 350, RttMs: 250}, Upstream{}, "FAIR NODE_OVERLOAD lyon"},
		"loss on a stalled node":   {&pb.Sample{NodeStallMs: 300, UpLossPermille: 200}, ada, "POOR NODE_OVERLOAD lyon"},
		"speaker on a busy node":   {&pb.Sample{}, Upstream{Sources: ada.Sources, Nodes: busy}, "POOR NODE_OVERLOAD p1"},
		"harmless busy node":       {&pb.Sample{DownLossPermille: 50}, Upstream{Nodes: busy}, "FAIR DOWNLINK "},
		"unexplained audio loss":   {&pb.Sample{AudioGapPermille: 200, DownLossPermille: 10}, Upstream{}, "POOR UNKNOWN "},
		"high RTT":                 {&pb.Sample{RttMs: 400}, Upstream{}, "FAIR UNKNOWN "},
		"disconnected":             {&pb.Sample{Disconnected: true}, ada, "POOR UNKNOWN "},
	} {
		tt.up.Node = "lyon"
		Rate(tt.sample, tt.up)
		if got := tt.sample.Quality.String() + " " + tt.sample.Cause.String() + " " + tt.sample.Culprit; got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestOf(t *testing.T) {
	finding := func(cause pb.Cause, culprit string, seconds int64, worst *pb.Sample) *pb.Finding {
		return &pb.Finding{Cause: cause, Culprit: culprit, PoorMs: 1000 * seconds, Worst: worst}
	}
	session := func(transport string, findings ...*pb.Finding) *pb.Session {
		s := &pb.Session{Identity: "bob", Transport: transport, Findings: findings, Totals: &pb.Totals{SampledMs: 300_000}}
		for _, f := range findings {
			s.Totals.PoorMs += f.PoorMs
		}
		return s
	}
	for _, tt := range []struct {
		session    *pb.Session
		want, text string
	}{
		{&pb.Session{}, "GOOD NONE ", "The session has no measurements."},
		{session("udp", finding(pb.Cause_UPLINK, "", 5, nil)), "GOOD NONE ", "No lasting packet loss or delay was measured."},
		{
			session("udp", finding(pb.Cause_UNKNOWN, "", 25, nil), finding(pb.Cause_UPLINK, "", 20, &pb.Sample{UpLossPermille: 304, DownLossPermille: 280})),
			"POOR UPLINK bob", "Media from this participant arrived degraded for 20 s of 5 min: 30% packet loss, 28% packet loss on the downlink too.",
		},
		{
			session("udp", finding(pb.Cause_DOWNLINK, "", 10, &pb.Sample{DownLimited: true, EstimateKbps: 200})),
			"FAIR DOWNLINK bob", "Media to this participant was degraded for 10 s of 5 min: video limited to 200 kbit/s.",
		},
		{
			session("tcp", finding(pb.Cause_SPEAKER_UPLINK, "ada", 40, &pb.Sample{SpeakerLossPermille: 200})),
			"POOR SPEAKER_UPLINK ada", "This participant received degraded media from ada for 40 s of 5 min: 20% packet loss.",
		},
		{
			session("udp", finding(pb.Cause_SPEAKER_UPLINK, "", 40, nil)),
			"POOR SPEAKER_UPLINK ", "This participant received degraded media from another participant for 40 s of 5 min.",
		},
		{
			session("udp", finding(pb.Cause_REGION_LINK, "paris to lyon", 40, &pb.Sample{LinkLossPermille: 60})),
			"POOR REGION_LINK paris to lyon", "The link from paris to lyon was degraded for 40 s of 5 min: 6% packet loss after repair.",
		},
		{
			session("udp", finding(pb.Cause_NODE_OVERLOAD, "lyon", 180, &pb.Sample{NodeShedLevel: 5})),
			"POOR NODE_OVERLOAD lyon", "Node lyon stalled or shed load for 3 min of 5 min: video reduced to shed level 5.",
		},
		{
			session("udp", finding(pb.Cause_UNKNOWN, "", 40, &pb.Sample{RttMs: 700})),
			"POOR UNKNOWN ", "An unknown cause degraded the call for 40 s of 5 min: an RTT of 700 ms.",
		},
		{session("tcp"), "GOOD UDP_BLOCKED bob", "Media used TCP instead of UDP. No lasting packet loss or delay was measured."},
		{
			&pb.Session{Identity: "bob", Node: "lyon", JoinFailure: NoICE},
			"POOR UDP_BLOCKED ", "Media never connected: no ICE check from the client reached node lyon.",
		},
		{&pb.Session{JoinFailure: LeftEarly}, "POOR UNKNOWN ", "The session ended before its media connected."},
		{&pb.Session{JoinFailure: NoSDP}, "POOR UNKNOWN ", "The session ended before the SDP exchange completed."},
		{&pb.Session{JoinFailure: NoDTLS}, "POOR UNKNOWN ", "The join failed: ICE checks arrived, but the DTLS handshake did not complete."},
		{&pb.Session{JoinFailure: "no such room"}, "POOR JOIN_REFUSED ", "The join was refused: no such room."},
	} {
		v := Of(tt.session)
		if got := v.Quality.String() + " " + v.Cause.String() + " " + v.Culprit; got != tt.want || v.Text != tt.text {
			t.Errorf("got  %s: %s\nwant %s: %s", got, v.Text, tt.want, tt.text)
		}
	}
}

// In each of these sessions the network is healthy and the client has not left, which a node cannot see.
func TestVerdictStatesOnlyObservations(t *testing.T) {
	guess := regexp.MustCompile(`block|disabled|firewall|congest|link degraded|client left|client did not|overloaded|was good|too short`)
	measured := func(transport string, sample *pb.Sample) *pb.Session {
		Rate(sample, Upstream{Node: "lyon"})
		s := &pb.Session{Transport: transport, Totals: &pb.Totals{SampledMs: 60_000}}
		if sample.Quality != pb.Quality_GOOD {
			s.Totals.PoorMs = 60_000
			s.Findings = []*pb.Finding{{Cause: sample.Cause, Culprit: sample.Culprit, PoorMs: 60_000, Worst: sample}}
		}
		return s
	}
	for name, tt := range map[string]struct {
		session *pb.Session
		code    pb.Cause
	}{
		"starved browser sends no ICE check":  {&pb.Session{Node: "lyon", JoinFailure: NoICE}, pb.Cause_UDP_BLOCKED},
		"starved browser settles for TCP":     {measured("tcp", &pb.Sample{}), pb.Cause_UDP_BLOCKED},
		"starved browser settles for TURN":    {measured("turn", &pb.Sample{RttMs: 900}), pb.Cause_UDP_BLOCKED},
		"starved browser sends late":          {measured("udp", &pb.Sample{UpCongestedPercent: 80}), pb.Cause_UPLINK},
		"starved browser acknowledges late":   {measured("udp", &pb.Sample{DownLimited: true, EstimateKbps: 200}), pb.Cause_DOWNLINK},
		"starved browser encodes few frames":  {measured("udp", &pb.Sample{}), pb.Cause_NONE},
		"starved browser is still connecting": {&pb.Session{Live: true}, pb.Cause_NONE},
		"host removes a connecting client":    {&pb.Session{JoinFailure: LeftEarly, LeaveReason: "PARTICIPANT_REMOVED"}, pb.Cause_UNKNOWN},
		"room is deleted before the answer":   {&pb.Session{JoinFailure: NoSDP, LeaveReason: "ROOM_DELETED"}, pb.Cause_UNKNOWN},
		"hypervisor pauses a node that idles": {measured("udp", &pb.Sample{NodeStallMs: 900}), pb.Cause_NODE_OVERLOAD},
	} {
		if v := Of(tt.session); v.Cause != tt.code || guess.MatchString(v.Text) {
			t.Errorf("%s: %v: %s", name, v.Cause, v.Text)
		}
	}
}
