package verdict

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

// The values of Session.JoinFailure for a client that was admitted, but whose media never connected. Any other value is
// the reason for a refusal. They are stored, and must not change.
const (
	LeftEarly = "the client left before its media connected"
	NoSDP     = "the client did not complete the SDP exchange"
	NoICE     = "no ICE check from the client arrived"
	NoDTLS    = "ICE checks arrived, but the DTLS handshake did not complete"
)

const (
	// A session is good unless it was degraded for noticeableMs or for one noticeableShare-th of its duration, so that one
	// poor sample does not label a meeting. Fair time counts half.
	noticeableMs, noticeableShare = 7000, 3
	// A session is poor if its samples were poor for poorMs or for one poorShare-th of its duration.
	poorMs, poorShare = 60_000, 10
)

// Of returns the verdict on a session, from its join, its transport, its totals and its findings. Its text states only
// what the nodes observed, because a client that lacks CPU can look like one with a bad or filtered network.
func Of(s *sessionspb.Session) *sessionspb.Verdict {
	t := s.GetTotals()
	v := &sessionspb.Verdict{PoorMs: t.GetPoorMs(), TotalMs: t.GetSampledMs()}
	if s.JoinFailure != "" && v.TotalMs == 0 {
		v.Quality = sessionspb.Quality_POOR
		v.Cause, v.Text = failedJoin(s)
		return v
	}
	f := mainFinding(s.Findings)
	if f == nil || !noticeable(t) {
		v.Text = "No lasting packet loss or delay was measured."
		if v.TotalMs == 0 {
			v.Text = "The session has no measurements."
		}
	} else {
		if v.Quality = sessionspb.Quality_FAIR; Poor(t) {
			v.Quality = sessionspb.Quality_POOR
		}
		v.Cause, v.Culprit = f.Cause, f.Culprit
		v.Text = fmt.Sprintf("%s for %s of %s%s.", subject(f), duration(f.FairMs+f.PoorMs), duration(v.TotalMs), evidence(f))
	}
	switch v.Cause {
	case sessionspb.Cause_UPLINK, sessionspb.Cause_DOWNLINK:
		v.Culprit = s.Identity
	case sessionspb.Cause_NONE, sessionspb.Cause_UNKNOWN:
	default:
		return v
	}
	// TCP turns packet loss into delay, so the transport is the first thing to fix on the participant's side.
	if via := detours[s.Transport]; via != "" {
		v.Cause, v.Culprit = sessionspb.Cause_UDP_BLOCKED, s.Identity
		v.Text = via + " " + v.Text
	}
	return v
}

func noticeable(t *sessionspb.Totals) bool {
	return weight(t.GetFairMs(), t.GetPoorMs()) >= min(noticeableMs, t.GetSampledMs()/noticeableShare)
}

// Poor reports whether a session with these totals is rated poor.
func Poor(t *sessionspb.Totals) bool {
	return noticeable(t) && t.GetPoorMs() >= max(1, min(poorMs, t.GetSampledMs()/poorShare))
}

// detours explains the values of Session.Transport other than direct UDP.
var detours = map[string]string{
	"tcp":  "Media used TCP instead of UDP.",
	"turn": "Media used the TURN relay instead of a direct path.",
}

func failedJoin(s *sessionspb.Session) (sessionspb.Cause, string) {
	switch s.JoinFailure {
	case NoICE:
		return sessionspb.Cause_UDP_BLOCKED, fmt.Sprintf("Media never connected: no ICE check from the client reached node %s.", s.Node)
	case livekit.DisconnectReason_JOIN_FAILURE.String(): // the protocol has no more specific reason
		return sessionspb.Cause_JOIN_REFUSED, "The join was refused without a specific reason. Check whether the room was full, and the node's log."
	case LeftEarly: // also if a host or the node has ended the session
		return sessionspb.Cause_UNKNOWN, "The session ended before its media connected."
	case NoSDP:
		return sessionspb.Cause_UNKNOWN, "The session ended before the SDP exchange completed."
	case NoDTLS:
		return sessionspb.Cause_UNKNOWN, "The join failed: " + s.JoinFailure + "."
	}
	return sessionspb.Cause_JOIN_REFUSED, "The join was refused: " + reasonText(s.JoinFailure) + "."
}

func weight(fairMs, poorMs int64) int64 { return fairMs/2 + poorMs }

// mainFinding returns the finding that did the most harm, or nil. An unknown cause counts a third, because it is often
// the start or the end of a known one.
func mainFinding(findings []*sessionspb.Finding) (main *sessionspb.Finding) {
	var most int64
	for _, f := range findings {
		w := weight(f.FairMs, f.PoorMs)
		if f.Cause == sessionspb.Cause_UNKNOWN {
			w /= 3
		}
		if w > most {
			main, most = f, w
		}
	}
	return main
}

func subject(f *sessionspb.Finding) string {
	switch f.Cause {
	case sessionspb.Cause_UPLINK:
		return "Media from this participant arrived degraded"
	case sessionspb.Cause_DOWNLINK:
		return "Media to this participant was degraded"
	case sessionspb.Cause_SPEAKER_UPLINK:
		return "This participant received degraded media from " + cmp.Or(f.Culprit, "another participant")
	case sessionspb.Cause_REGION_LINK:
		return "The link from " + cmp.Or(f.Culprit, "another node") + " was degraded"
	case sessionspb.Cause_NODE_OVERLOAD:
		return "Node " + cmp.Or(f.Culprit, "(unknown)") + " stalled or shed load"
	}
	return "An unknown cause degraded the call"
}

// facts collects the phrases of a finding's evidence.
type facts []string

func (f *facts) add(applies bool, format string, args ...any) {
	if applies {
		*f = append(*f, fmt.Sprintf(format, args...))
	}
}

func (f *facts) addShare(t thresholds, permille uint32, what string) {
	f.add(permille >= t.fair, "%d%% %s", (permille+5)/10, what)
}

// evidence lists what was wrong in a finding's worst sample, starting with a colon. It may be empty.
func evidence(f *sessionspb.Finding) string {
	var out facts
	s := cmp.Or(f.Worst, new(sessionspb.Sample))
	switch f.Cause {
	case sessionspb.Cause_UPLINK:
		out.addShare(rawLoss, s.UpLossPermille, "packet loss")
		out.add(s.UpCongestedPercent >= congestion.fair, "delayed packets at %d kbit/s", s.UpKbps)
		out.addShare(rawLoss, s.DownLossPermille, "packet loss on the downlink too")
	case sessionspb.Cause_DOWNLINK:
		out.addShare(rawLoss, s.DownLossPermille, "packet loss")
		out.add(s.DownLimited, "video limited to %d kbit/s", s.EstimateKbps)
		out.addShare(rawLoss, s.UpLossPermille, "packet loss on the uplink too")
	case sessionspb.Cause_SPEAKER_UPLINK:
		out.addShare(rawLoss, s.SpeakerLossPermille, "packet loss")
		out.add(s.SpeakerCongestedPercent >= congestion.fair, "delayed packets")
	case sessionspb.Cause_REGION_LINK:
		out.add(s.LinkDown, "no response from the other node")
		out.addShare(finalLoss, s.LinkLossPermille, "packet loss after repair")
		out.addShare(linkRepairs, s.LinkRepairedPermille, "of packets retransmitted")
		out.addShare(linkShedding, s.LinkShedPermille, "of packets dropped for lack of bandwidth")
		out.add(s.LinkRttMs >= linkRoundTrip.fair, "a link RTT of %d ms", s.LinkRttMs)
	case sessionspb.Cause_NODE_OVERLOAD:
		out.add(s.NodeShedLevel >= shedding.fair, "video reduced to shed level %d", s.NodeShedLevel)
		out.add(s.NodeStallMs >= stall.fair, "a stall of %d ms", s.NodeStallMs)
	default:
		out.add(s.Disconnected, "no packets arrived from the client")
		out.addShare(rawLoss, s.AudioGapPermille, "of audio lost before it reached the node")
	}
	out.add(s.RttMs >= roundTrip.fair, "an RTT of %d ms", s.RttMs)
	if len(out) == 0 {
		return ""
	}
	return ": " + strings.Join(out, ", ")
}

func duration(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	if d < 2*time.Minute {
		return fmt.Sprintf("%.0f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f min", d.Minutes())
}
