package readback

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

const (
	// gapsLabel precedes the gaps at the end of EgressInfo.Details.
	gapsLabel = "Missing media: "
	// stoppedDetails starts the details of a recording that a request has stopped.
	stoppedDetails = "End reason: stopped"
	// unreportedGapLimit is the longest loss that a result may omit. The nodes report silences from 2 s.
	unreportedGapLimit = 4 * time.Second
)

// checkFile compares a listed file with its entry, and adds its frames to c.held.
func (c *checker) checkFile(f *livekit.FileInfo) {
	if f.Filename == "" && len(c.Info.FileResults) == 1 && c.Info.Status > livekit.EgressStatus_EGRESS_COMPLETE {
		return // it failed without media, which checkStored verifies
	}
	m, exists := c.Files[f.Location]
	c.checked(history.Result, 1)
	if !exists {
		c.violated(history.Result, "lists a file that does not exist: %v", f)
		return
	}
	c.checked(history.Playable, 1)
	if m.Err != nil {
		c.violated(history.Playable, "has an unreadable file %s: %v", f.Filename, m.Err)
	}
	if m.VideoTracks > 1 {
		c.violated(history.Playable, "has %d video tracks in %s", m.VideoTracks, f.Filename)
	}
	if listed := time.Duration(f.Duration); f.Size != m.Size || (listed-m.Duration).Abs() > durationTolerance {
		c.violated(history.Result, "lists %s with %d bytes and %v, but it has %d bytes and %v",
			f.Filename, f.Size, listed, m.Size, m.Duration)
	}
	start, seen := c.trueTime(f.StartedAt), make(map[Counter]bool)
	var repeated, misplaced []Counter
	var shift time.Duration
	var video replay
	for _, s := range m.Samples {
		replayed := video.next(s, seen[s.Counter])
		switch {
		case !seen[s.Counter]:
		case replayed:
			c.report.Counts[string(history.Timeline)+": exempt, replayed for the decoder"]++
			continue
		case c.Delays.frozenSinceTakeover(s.Sent-timeTolerance, c.Takeovers):
			c.report.Counts[string(history.Timeline)+": exempt, taken over by a frozen node"]++
		default:
			repeated = append(repeated, s.Counter)
		}
		switch dated := start + s.Offset; {
		case (dated - s.Sent).Abs() <= timeTolerance:
			c.checked(history.Timeline, 1)
		case c.Delays.explain(s.Sent, dated):
			c.report.Counts[string(history.Timeline)+": exempt, delayed by a fault"]++
			c.delayed[s.Counter] = dated
		default:
			misplaced, shift = append(misplaced, s.Counter), dated-s.Sent
		}
		seen[s.Counter], c.held[s.Counter] = true, true
	}
	if len(misplaced) > 0 {
		c.violated(history.Timeline, "shifts the frames sent at %s by %v in %s", describe(misplaced), shift, f.Filename)
	}
	if len(repeated) > 0 {
		c.violated(history.Timeline, "repeats the frames sent at %s in %s", describe(repeated), f.Filename)
	}
	if slices.ContainsFunc(m.Samples, func(s Sample) bool { return s.Offset > m.Duration+durationTolerance }) {
		c.violated(history.Playable, "has frames after the end of %s, which lasts %v", f.Filename, m.Duration)
	}
}

// replay recognises video that is repeated from a keyframe in no playing time. A recorder gets it from the keyframe
// cache when it subscribes again, and the frames that follow depend on it.
type replay struct {
	last   time.Duration // offset of the previous video frame
	active bool
}

// next takes a file's samples in order, and reports whether one is part of a replay.
func (r *replay) next(s Sample, repeated bool) bool {
	if s.Kind == Audio {
		return false
	}
	r.active = repeated && (r.active || s.Kind == Keyframe) && s.Offset-r.last <= time.Millisecond
	r.last = s.Offset
	return r.active
}

// checkGaps compares the gaps in the result with those in the files. An instant must be reported if the files hold none
// of its frames, and must not be if they hold all.
func (c *checker) checkGaps() {
	reported, err := c.reportedGaps()
	if err != nil {
		c.violated(history.Gaps, "has malformed details %q: %v", c.Info.Details, err)
		return
	}
	isReported := func(t, margin time.Duration) bool {
		return slices.ContainsFunc(reported, func(gap span) bool { return gap.contains(t, margin) })
	}
	heard, incomplete := make(map[time.Duration]bool), make(map[time.Duration]bool)
	for _, frame := range c.Sent {
		heard[frame.Sent] = heard[frame.Sent] || c.held[frame]
		incomplete[frame.Sent] = incomplete[frame.Sent] || !c.held[frame]
	}
	for frame, dated := range c.delayed { // the result describes the files, so either instant may count as a gap
		incomplete[frame.Sent] = true
		for sent := range heard {
			heard[sent] = heard[sent] || (sent-dated).Abs() <= timeTolerance
		}
	}
	end := c.Stop
	if !strings.HasPrefix(c.Info.Details, stoppedDetails) {
		end = min(end, c.trueTime(c.Info.EndedAt))
	}
	var missing, denied []Counter
	for _, frame := range c.Sent {
		if !heard[frame.Sent] && c.Info.StartedAt > 0 && (span{c.Origin, end}).contains(frame.Sent, 0) {
			missing = append(missing, frame)
		}
		if !incomplete[frame.Sent] && isReported(frame.Sent, -timeTolerance) {
			denied = append(denied, frame)
		}
	}
	c.report.Counts["gaps: reported"] += len(reported)
	if slices.ContainsFunc(spans(denied), func(s span) bool { return s.to > s.from }) { // one frame does not end a gap
		c.violated(history.Gaps, "reports the gaps %v (%q), but has the frames sent at %s",
			reported, c.Info.Details, describe(denied))
	}
	for _, gap := range spans(missing) {
		if gap.to-gap.from <= unreportedGapLimit {
			continue
		}
		c.checked(history.Gaps, 1)
		omitted := func(f Counter) bool { return gap.contains(f.Sent, 0) && !isReported(f.Sent, timeTolerance) }
		if slices.ContainsFunc(missing, omitted) {
			c.violated(history.Gaps, "lacks the frames sent at %v, but reports the gaps %v (%q)",
				gap, reported, c.Info.Details)
		}
	}
}

// reportedGaps parses details such as "End reason: stopped. Missing media: 3.2s at 20.1s, 45s at 1m2.5s".
func (c *checker) reportedGaps() (gaps []span, err error) {
	_, list, found := strings.Cut(c.Info.Details, gapsLabel)
	if !found {
		return nil, nil
	}
	for text := range strings.SplitSeq(list, ", ") {
		lengthText, offsetText, _ := strings.Cut(text, " at ")
		length, lengthErr := time.ParseDuration(lengthText)
		offset, offsetErr := time.ParseDuration(offsetText)
		if lengthErr != nil || offsetErr != nil {
			return nil, fmt.Errorf("%q is not a length and an offset", text)
		}
		gaps = append(gaps, span{c.Origin + offset, c.Origin + offset + length})
	}
	return gaps, nil
}
