package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"maille/bench/speech/score"
	"maille/node/transcripts/transcript"
)

const (
	// Targets for the share of single-speaker time that gets the right voice, in percent.
	rightVoiceTarget, hardExcerptTarget = 90, 75
	// hardExcerpt is the excerpt of the AMI corpus in which four people interrupt each other.
	hardExcerpt = "tst00"
	// maxLabelDrift is how many points a joined meeting may lose by having one mapping instead of one per excerpt.
	maxLabelDrift = 5
	// collar is NIST's, in seconds on either side of a boundary.
	collar = 0.25
	// tuningPrefix starts the names of the excerpts on which thresholds may be tuned.
	tuningPrefix = "trn"
)

func loadTurns(dir string) (map[string][]score.Turn, error) {
	labels, err := os.ReadFile(filepath.Join(dir, "meetings.rttm"))
	if err != nil {
		return nil, err
	}
	return score.ParseRTTM(string(labels))
}

// planSpeakers gives each excerpt a meeting, and each group of excerpts with speakers in common another.
func planSpeakers(o options) (map[string]plan, error) {
	turns, err := loadTurns(o.recordings)
	if err != nil {
		return nil, err
	}
	selected := func(name string) bool { return turns[name] != nil && o.selects(name) }
	excerpts, err := loadRecordings(o.recordings, selected)
	if err != nil {
		return nil, err
	}
	for i := range excerpts {
		excerpts[i].Turns = turns[excerpts[i].Name]
	}
	groups := slices.Collect(slices.Chunk(excerpts, 1))
	if o.joined {
		groups = append(groups, withSpeakersInCommon(excerpts)...)
	}
	plans := make(map[string]plan)
	for _, group := range groups {
		var names []string
		for _, r := range group {
			names = append(names, r.Name)
		}
		plans[strings.Join(names, "-")] = plan{
			Language: o.language, Detect: o.detect, RoomMicrophone: true, Recordings: slices.Clone(group),
		}
	}
	return plans, nil
}

// withSpeakersInCommon returns the groups of two or more excerpts that shared speakers connect.
func withSpeakersInCommon(excerpts []recording) (groups [][]recording) {
	for _, r := range excerpts {
		sharesSpeaker := func(other recording) bool {
			return slices.ContainsFunc(r.Turns, func(a score.Turn) bool {
				return slices.ContainsFunc(other.Turns, func(b score.Turn) bool { return a.Speaker == b.Speaker })
			})
		}
		var merged []recording
		var others [][]recording
		for _, group := range groups {
			if slices.ContainsFunc(group, sharesSpeaker) {
				merged = append(merged, group...)
			} else {
				others = append(others, group)
			}
		}
		groups = append(others, append(merged, r))
	}
	return slices.DeleteFunc(groups, func(group []recording) bool { return len(group) < 2 })
}

// speakerScores are those of one or more meetings.
type speakerScores struct {
	attribution       score.Attribution
	oneLabel          score.Attribution // one label for all the audio
	remapped          score.Attribution // with a mapping for each excerpt
	collared, precise score.Diarization
}

func (s *speakerScores) add(t speakerScores) {
	s.attribution.Add(t.attribution)
	s.oneLabel.Add(t.oneLabel)
	s.remapped.Add(t.remapped)
	s.collared.Add(t.collared)
	s.precise.Add(t.precise)
}

func rightShare(a score.Attribution) float64 { return percent(a.Right, a.Single) }

// labels returns the transcript's turns. A transcript without numbers says that one person speaks.
func (m *meeting) labels() (labels []score.Turn) {
	numbered := slices.ContainsFunc(m.document.Segments, func(s transcript.Segment) bool { return s.Speaker != "" })
	for _, s := range m.document.Segments {
		if !numbered {
			s.Speaker = "1"
		}
		if !s.Missing {
			labels = append(labels, score.Turn{Span: m.span(s), Speaker: s.Speaker})
		}
	}
	return labels
}

// reference returns the turns of an excerpt at their place in the meeting.
func (r recording) reference() (turns []score.Turn) {
	for _, t := range r.Turns {
		t.Start, t.End = r.Start+t.Start, r.Start+t.End
		turns = append(turns, t)
	}
	return turns
}

func (m *meeting) speakerScores() (s speakerScores, voices string) {
	var reference []score.Turn
	labels := m.labels()
	for _, r := range m.Recordings {
		reference = append(reference, r.reference()...)
		s.remapped.Add(score.Attribute(r.reference(), labels))
	}
	s.attribution = score.Attribute(reference, labels)
	s.oneLabel = score.Attribute(reference, []score.Turn{{Span: score.Span{End: m.length()}, Speaker: "1"}})
	s.collared, s.precise = score.Diarize(reference, labels, collar), score.Diarize(reference, labels, 0)
	return s, fmt.Sprintf("%d/%d", countSpeakers(labels), countSpeakers(reference))
}

func countSpeakers(turns []score.Turn) int {
	speakers := make(map[string]bool)
	for _, t := range turns {
		speakers[t.Speaker] = true
	}
	delete(speakers, "")
	return len(speakers)
}

const speakersLegend = `voices:    labels in the transcript / speakers in the reference
single:    seconds in which exactly one person speaks
right:     the share of that time with the right voice, under the best one-to-one mapping; time without text is wrong
covered:   the same, but of the part that the transcript covers
remapped:  right, if each excerpt had its own mapping
one label: right, if all the audio had one label
DER:       the diarization error rate with a collar of %v s on either side and overlapping speech, then its parts
no collar: the same rate without a collar
`

func (s speakerScores) print(name, voices string) {
	d := s.collared
	fmt.Printf("%-24s %6s %7.1f", name, voices, s.attribution.Single)
	for _, share := range []float64{
		rightShare(s.attribution), percent(s.attribution.Right, s.attribution.Covered), rightShare(s.remapped),
		rightShare(s.oneLabel), percent(d.Errors(), d.Speech), percent(d.Missed, d.Speech),
		percent(d.FalseAlarm, d.Speech), percent(d.Confused, d.Speech), percent(s.precise.Errors(), s.precise.Speech),
	} {
		fmt.Printf(" %8.1f%%", share)
	}
	fmt.Println()
}

// printSpeakers prints a table, and returns its total.
func printSpeakers(title string, meetings []*meeting) (total speakerScores) {
	if len(meetings) == 0 {
		return total
	}
	fmt.Printf("\n%-24s %6s %7s", "== "+title, "voices", "single")
	for heading := range strings.SplitSeq("right,covered,remapped,one label,DER,missed,false,confused,no collar", ",") {
		fmt.Printf(" %9s", heading)
	}
	fmt.Println()
	var heldOut speakerScores
	for _, m := range meetings {
		s, voices := m.speakerScores()
		s.print(m.name(), voices)
		total.add(s)
		if !strings.HasPrefix(m.name(), tuningPrefix) {
			heldOut.add(s)
		}
	}
	if heldOut != total && heldOut.attribution.Single > 0 {
		heldOut.print("all but "+tuningPrefix+"*", "")
	}
	total.print("all", "")
	return total
}

func reportSpeakers(_ options, meetings []*meeting) (err error) {
	var single, joined []*meeting
	for _, m := range meetings {
		if len(m.Recordings) > 1 {
			joined = append(joined, m)
		} else {
			single = append(single, m)
		}
		if m.name() != hardExcerpt {
			continue
		}
		if s, _ := m.speakerScores(); rightShare(s.attribution) < hardExcerptTarget {
			err = fmt.Errorf("the target in %s is the right voice for %d%% of the time", hardExcerpt, hardExcerptTarget)
		}
	}
	fmt.Printf(speakersLegend, collar)
	total := printSpeakers("Excerpts", single)
	if rightShare(total.attribution) < rightVoiceTarget {
		err = errors.Join(err, fmt.Errorf("the target is the right voice for %d%% of the time", rightVoiceTarget))
	}
	total = printSpeakers("Joined excerpts", joined)
	if drift := rightShare(total.remapped) - rightShare(total.attribution); drift > maxLabelDrift {
		err = errors.Join(err, fmt.Errorf("labels do not last: joined excerpts lose %.1f points, and the target is %d",
			drift, maxLabelDrift))
	}
	return err
}
