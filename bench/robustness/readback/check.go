package readback

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

const (
	// stopMargin is how long before a stop request a frame may be sent and still miss the recording.
	stopMargin = 300 * time.Millisecond
	// timeTolerance is how far from its true time a frame may be, which includes its transit.
	timeTolerance = time.Second
	// durationTolerance allows for the last frame and the decoder delay.
	durationTolerance = 50 * time.Millisecond
	// FrameInterval is the time between the frames of a track.
	FrameInterval = 500 * time.Millisecond
)

// Recording is what a run has observed of one recording. Durations are true times since the start of the run.
type Recording struct {
	Name string
	// Info is the result in ListEgress, and Origin the true time of its started_at.
	Info   *livekit.EgressInfo
	Origin time.Duration
	// Stop is the time of the first stop request.
	Stop time.Duration
	// Sent has the unmuted frames of the recorded tracks, in order.
	Sent      []Counter
	Delays    Delays
	Takeovers []Takeover
	Wipes     Wipes
	// Chunks has the frames that any chunk has ever held, each with the path of one such chunk.
	Chunks map[Counter]string
	// Versions has the successive contents of each finished file, by path.
	Versions map[string][]Media
	// Unconditional is set if the storage cannot refuse a late upload. A replaced file must then be repaired.
	Unconditional bool
	// Files has the current content of each file in Info that exists, by location.
	Files map[string]Media
	// Unfinished has the paths that are left under .unfinished.
	Unfinished []string
}

type checker struct {
	Recording
	report *history.Report
	// held has the frames of the listed files.
	held map[Counter]bool
	// delayed has those that a fault has made late, with the time at which a file presents them.
	delayed map[Counter]time.Duration
}

// Check checks a recording that was stopped, after all nodes have returned. It adds its findings to report.
func Check(r Recording, report *history.Report) {
	c := &checker{r, report, make(map[Counter]bool), make(map[Counter]time.Duration)}
	report.Counts["recordings: "+r.Info.Status.String()]++
	if r.Info.Status < livekit.EgressStatus_EGRESS_COMPLETE {
		c.violated(history.Result, "is still %v after its stop: %s", r.Info.Status, r.Info.Error)
		return
	}
	if len(r.Info.FileResults) > 1 {
		report.Counts["recordings: in several files"]++
	}
	for _, f := range r.Info.FileResults {
		c.checkFile(f)
	}
	c.checkStored()
	c.checkVersions()
	c.checkGaps()
	c.checked(history.Cleanup, 1)
	if len(r.Unfinished) > 0 {
		c.violated(history.Cleanup, "left %d entries, such as %s", len(r.Unfinished), r.Unfinished[0])
	}
}

func (c *checker) violated(i history.Invariant, format string, args ...any) {
	detail := fmt.Sprintf("%s (%s, %v) ", c.Name, c.Info.EgressId, c.Info.Status) + fmt.Sprintf(format, args...)
	c.report.Violations = append(c.report.Violations, history.Violation{Invariant: i, Detail: detail})
}

func (c *checker) checked(i history.Invariant, cases int) {
	c.report.Counts[string(i)+": checked"] += cases
}

// trueTime converts a time in the result.
func (c *checker) trueTime(unixNano int64) time.Duration {
	return c.Origin + time.Duration(unixNano-c.Info.StartedAt)
}

func (c *checker) beforeStop(frame Counter) bool { return frame.Sent < c.Stop-stopMargin }

// checkStored checks that the listed files hold every playable frame that a chunk or a finished file has ever held.
func (c *checker) checkStored() {
	stored := make(map[Counter]string)
	for path, versions := range c.Versions {
		for _, v := range versions {
			for _, s := range v.Samples {
				stored[s.Counter] = path
			}
		}
	}
	maps.Copy(stored, c.Chunks)
	var lost []Counter
	var decoded Counter // the last video frame that a player could decode
	for _, frame := range slices.SortedFunc(maps.Keys(stored), bySendTime) {
		follows := frame.Seq == decoded.Seq+1 && frame.Sent == decoded.Sent+FrameInterval
		if frame.Kind == Delta && !follows || !c.beforeStop(frame) {
			continue
		}
		if frame.Kind != Audio {
			decoded = frame
		}
		switch {
		case c.held[frame]:
			c.checked(history.Preserved, 1)
		case c.Wipes.explain(frame.Sent):
			c.report.Counts[string(history.Preserved)+": exempt, on a disk that was then lost"]++
		case c.Delays.frozen(frame.Sent) && c.heldNear(frame):
			c.report.Counts[string(history.Preserved)+": exempt, overlapped after a freeze"]++
		case c.Delays.frozenSinceTakeover(frame.Sent, c.Takeovers):
			c.report.Counts[string(history.Preserved)+": exempt, taken over by a frozen node"]++
		default:
			lost = append(lost, frame)
		}
	}
	if len(lost) > 0 {
		c.violated(history.Preserved, "lost %d stored frames, sent at %s; the first is %q of %s",
			len(lost), describe(lost), lost[0], stored[lost[0]])
	}
}

// heldNear reports whether the files continue a frame's track within timeTolerance. A thawed node can only estimate the
// time of a frame, which may then coincide with a later one from another node.
func (c *checker) heldNear(frame Counter) bool {
	for other := range c.held {
		sameTrack := (other.Kind == Audio) == (frame.Kind == Audio)
		if sameTrack && other.Sent > frame.Sent && other.Sent-frame.Sent <= timeTolerance {
			return true
		}
	}
	return false
}

// checkVersions checks that no finished file was replaced by one that holds less.
func (c *checker) checkVersions() {
	for _, path := range slices.Sorted(maps.Keys(c.Versions)) {
		versions, most := c.Versions[path], 0
		c.report.Counts["recordings: files replaced"] += len(versions) - 1
		for i, v := range versions {
			frames := 0
			for _, s := range v.Samples {
				if c.beforeStop(s.Counter) {
					frames++
				}
			}
			repairable := c.Unconditional && i < len(versions)-1
			c.checked(history.Replacement, 1)
			if frames < most && !repairable {
				c.violated(history.Replacement, "replaced %s, which had %d frames, with a file of %d",
					path, most, frames)
			}
			most = max(most, frames)
		}
	}
}

func bySendTime(a, b Counter) int {
	return cmp.Or(cmp.Compare(a.Sent, b.Sent), cmp.Compare(a.Kind, b.Kind))
}

// span is a period of true time.
type span struct{ from, to time.Duration }

func (s span) String() string { return fmt.Sprintf("%v-%v", s.from, s.to) }

// contains reports whether t is in the span, after widening both of its ends by margin.
func (s span) contains(t, margin time.Duration) bool { return s.from-margin <= t && t <= s.to+margin }

// spans returns the periods in which the frames, which must be in order, were sent without a pause.
func spans(frames []Counter) (all []span) {
	for _, frame := range frames {
		if n := len(all); n > 0 && frame.Sent-all[n-1].to <= FrameInterval {
			all[n-1].to = frame.Sent
		} else {
			all = append(all, span{frame.Sent, frame.Sent})
		}
	}
	return all
}

func describe(frames []Counter) string { return strings.Trim(fmt.Sprint(spans(frames)), "[]") }
