// Package verdict explains the quality of a session. Rate finds the quality and the cause of one sample, and Of sums
// up a session in plain words. Both are pure functions.
package verdict

import (
	"cmp"
	"fmt"

	"maille/node/limits/overload"
	roompb "maille/proto/room"
	sessionspb "maille/proto/sessions"
)

// severity makes different measurements comparable. It is proportional to the measurement between the thresholds.
type severity float64

const (
	fair severity = 1
	poor severity = 2
	// outage rates a lost connection or link. It outranks any packet loss or congestion.
	outage severity = 100
)

func (s severity) quality() sessionspb.Quality {
	switch {
	case s >= poor:
		return sessionspb.Quality_POOR
	case s >= fair:
		return sessionspb.Quality_FAIR
	}
	return sessionspb.Quality_GOOD
}

// thresholds are the values from which a measurement is fair and poor.
type thresholds struct{ fair, poor uint32 }

func (t thresholds) of(value uint32) severity {
	if value < t.fair {
		return severity(value) / severity(t.fair)
	}
	return fair + severity(value-t.fair)/severity(t.poor-t.fair)
}

var (
	// rawLoss is in permille, before retransmission. From 10%, browsers cut their bitrate and repairs start to fail.
	rawLoss = thresholds{30, 100}
	// finalLoss is in permille, after all repairs. Each lost packet is a gap in audio or a frozen video.
	finalLoss = thresholds{10, 50}
	// congestion is in percent of the time. A keyframe or a probe fills the queue for up to a second.
	congestion = thresholds{30, 60}
	// roundTrip is in milliseconds. Speakers start to interrupt each other at 300 (ITU-T G.114).
	roundTrip = thresholds{300, 600}
	// linkRoundTrip is in milliseconds. It is above the RTT between any two continents, which is not a fault.
	linkRoundTrip = thresholds{450, 700}
	// linkRepairs is in permille. Each retransmission delays a frame by the link's RTT.
	linkRepairs = thresholds{50, 150}
	// linkShedding is in permille of the packets. Without its top layer, a video has lost more than half of them.
	linkShedding = thresholds{50, 500}
	shedding     = thresholds{uint32(overload.ShedFrameRate), uint32(overload.ShedThumbnailMotion)}
	// stall is in milliseconds. Browsers count a frame that is 150 ms late as a freeze.
	stall = thresholds{150, 600}
)

// poorEstimateKbps is too little bandwidth for one video at 360p.
const poorEstimateKbps = 500

// Source is a participant whose media a client receives.
type Source struct {
	Identity string
	// Main is false if the client only sees the participant as one of several thumbnails.
	Main bool
	// Uplink is nil if it is healthy.
	Uplink *roompb.UplinkHealth
}

// Upstream describes what a client's media passed through before its downlink.
type Upstream struct {
	Node    string // the client's own
	Sources []Source
	Links   []*roompb.LinkHealth
	Nodes   []*roompb.NodeHealth // the other nodes
}

// UplinkImpaired reports whether an uplink is bad enough to be blamed.
func UplinkImpaired(u *roompb.UplinkHealth) bool {
	return uplink(u.LossPermille, u.CongestedPercent) >= fair
}

// LinkImpaired reports whether a link is bad enough to be blamed.
func LinkImpaired(l *roompb.LinkHealth) bool { return link(l, true) >= fair }

// Overloaded reports whether a node is so busy that it may cause the packet loss and delay that it measures.
func Overloaded(n *roompb.NodeHealth) bool { return overloaded(n.ShedLevel, n.StallMs) }

func overloaded(shedLevel, stallMs uint32) bool { return shedLevel > 0 || stallMs >= stall.fair }

func uplink(lossPermille, congestedPercent uint32) severity {
	return max(rawLoss.of(lossPermille), congestion.of(congestedPercent))
}

func downlink(s *sessionspb.Sample) severity {
	loss := rawLoss.of(s.DownLossPermille)
	switch {
	case !s.DownLimited:
		return loss
	case s.EstimateKbps < poorEstimateKbps:
		return max(loss, poor)
	}
	return max(loss, fair)
}

func link(l *roompb.LinkHealth, video bool) severity {
	if l.Down {
		return outage
	}
	worst := max(finalLoss.of(l.LossPermille), linkRepairs.of(l.RepairedPermille), linkRoundTrip.of(l.RttMs))
	if video {
		return max(worst, linkShedding.of(l.ShedPermille))
	}
	return worst
}

// suspect is a possible cause of a sample's quality.
type suspect struct {
	severity severity
	cause    sessionspb.Cause
	culprit  string
}

// worse returns the more severe suspect, or the first of two equal ones.
func worse(a, b suspect) suspect {
	if b.severity > a.severity {
		return b
	}
	return a
}

// Rate completes a sample that holds the measurements of a client and its node. It adds the worst of what is upstream,
// the quality, the cause and the culprit.
func Rate(s *sessionspb.Sample, up Upstream) {
	found := worse(ownNetwork(s), otherNodes(s, up.Nodes, worse(worstLink(s, up.Links), worstSource(s, up.Sources))))
	// These symptoms have many causes, so they only decide if no cause was found.
	symptoms := max(roundTrip.of(s.RttMs), rawLoss.of(s.AudioGapPermille))
	if found.severity < fair {
		found = suspect{cause: sessionspb.Cause_UNKNOWN}
	}
	found.severity = max(found.severity, symptoms)
	if overloaded(s.NodeShedLevel, s.NodeStallMs) {
		found = suspect{max(found.severity, stall.of(s.NodeStallMs)), sessionspb.Cause_NODE_OVERLOAD, up.Node}
		if s.LayerWanted > 0 {
			found.severity = max(found.severity, shedding.of(s.NodeShedLevel))
		}
	}
	if s.Disconnected {
		found = suspect{outage, sessionspb.Cause_UNKNOWN, ""}
	}
	if s.Quality = found.severity.quality(); s.Quality != sessionspb.Quality_GOOD {
		s.Cause, s.Culprit = found.cause, found.culprit
	}
}

func ownNetwork(s *sessionspb.Sample) suspect {
	up := suspect{severity: uplink(s.UpLossPermille, s.UpCongestedPercent), cause: sessionspb.Cause_UPLINK}
	down := suspect{severity: downlink(s), cause: sessionspb.Cause_DOWNLINK}
	if up.severity >= fair && rawLoss.of(s.DownLossPermille) < fair {
		down.cause = up.cause // the downlink's estimate also falls when the client's feedback is lost or late
	}
	return worse(up, down)
}

func worstSource(s *sessionspb.Sample, sources []Source) (worst suspect) {
	for _, from := range sources {
		loss, congested := from.Uplink.GetLossPermille(), from.Uplink.GetCongestedPercent()
		level := uplink(loss, congested)
		if !from.Main {
			level = min(level, fair)
		}
		if level > worst.severity {
			worst = suspect{level, sessionspb.Cause_SPEAKER_UPLINK, from.Identity}
			s.SpeakerLossPermille, s.SpeakerCongestedPercent = loss, congested
		}
	}
	return worst
}

func worstLink(s *sessionspb.Sample, links []*roompb.LinkHealth) (worst suspect) {
	var l *roompb.LinkHealth
	for _, next := range links {
		if level := link(next, s.LayerWanted > 0); l == nil || level > worst.severity {
			l, worst.severity = next, level
		}
	}
	if l == nil {
		return worst
	}
	s.LinkPeer, s.LinkRttMs, s.LinkDown = l.From, l.RttMs, l.Down
	s.LinkLossPermille, s.LinkRepairedPermille, s.LinkShedPermille = l.LossPermille, l.RepairedPermille, l.ShedPermille
	return suspect{worst.severity, sessionspb.Cause_REGION_LINK, endpoint(l.From, l.FromRegion) + " to " + endpoint(l.To, l.ToRegion)}
}

func endpoint(node, region string) string {
	if cmp.Or(region, node) == node {
		return node
	}
	return fmt.Sprintf("%s (%s)", region, node)
}

// otherNodes blames an overloaded node upstream instead of the speakers and links, whose measurements it distorts.
func otherNodes(s *sessionspb.Sample, nodes []*roompb.NodeHealth, found suspect) suspect {
	for _, n := range nodes {
		if !Overloaded(n) || s.LinkDown {
			continue
		}
		level := max(found.severity, stall.of(n.StallMs), rawLoss.of(s.AudioGapPermille))
		if overload.Shed(n.ShedLevel).LimitsPublishers() && s.LayerSent < s.LayerWanted {
			level = max(level, fair)
		}
		found = suspect{level, sessionspb.Cause_NODE_OVERLOAD, n.Node}
	}
	return found
}
