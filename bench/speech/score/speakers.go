package score

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Turn says who speaks in a span. The empty Speaker is an unknown voice, which is never right.
type Turn struct {
	Span
	Speaker string
}

// ParseRTTM returns the turns of each recording in a file of NIST's Rich Transcription Time Marked format.
func ParseRTTM(file string) (map[string][]Turn, error) {
	turns := make(map[string][]Turn)
	for line := range strings.Lines(file) {
		f := strings.Fields(line)
		if len(f) == 0 || f[0] != "SPEAKER" {
			continue
		}
		if len(f) < 8 {
			return nil, fmt.Errorf("the RTTM line %q has no speaker", line)
		}
		start, startErr := strconv.ParseFloat(f[3], 64)
		length, lengthErr := strconv.ParseFloat(f[4], 64)
		if err := errors.Join(startErr, lengthErr); err != nil {
			return nil, fmt.Errorf("the RTTM line %q: %w", line, err)
		}
		turns[f[1]] = append(turns[f[1]], Turn{Span{start, start + length}, f[7]})
	}
	return turns, nil
}

// Attribution divides the time in which exactly one person speaks.
type Attribution struct {
	Single  float64
	Covered float64 // with any label
	Right   float64 // with the right label; simultaneous labels share the time
}

// Add accumulates the results of another meeting.
func (a *Attribution) Add(b Attribution) {
	*a = Attribution{a.Single + b.Single, a.Covered + b.Covered, a.Right + b.Right}
}

// Attribute scores labels under the one-to-one mapping to the speakers that is best for them.
func Attribute(reference, labels []Turn) (a Attribution) {
	together := make(agreement)
	for _, s := range slice(reference, labels, 0) {
		if len(s.speakers) != 1 {
			continue
		}
		a.Single += s.length
		if len(s.labels) > 0 {
			a.Covered += s.length
			together.add(s, s.length/float64(len(s.labels)))
		}
	}
	a.Right = together.best()
	return a
}

// Diarization holds the parts of the diarization error rate, as NIST defines them. Overlapping speech counts once for
// each speaker.
type Diarization struct{ Speech, Missed, FalseAlarm, Confused float64 }

// Add accumulates the results of another meeting.
func (d *Diarization) Add(e Diarization) {
	*d = Diarization{d.Speech + e.Speech, d.Missed + e.Missed, d.FalseAlarm + e.FalseAlarm, d.Confused + e.Confused}
}

// Errors returns the numerator of the error rate.
func (d Diarization) Errors() float64 { return d.Missed + d.FalseAlarm + d.Confused }

// Diarize scores labels, except within collar seconds on either side of a reference turn's start and end.
func Diarize(reference, labels []Turn, collar float64) (d Diarization) {
	together := make(agreement)
	for _, s := range slice(reference, labels, collar) {
		speakers, labelled := float64(len(s.speakers)), float64(len(s.labels))
		d.Speech += s.length * speakers
		d.Missed += s.length * max(speakers-labelled, 0)
		d.FalseAlarm += s.length * max(labelled-speakers, 0)
		d.Confused += s.length * min(speakers, labelled)
		together.add(s, s.length)
	}
	d.Confused = max(d.Confused-together.best(), 0)
	return d
}

// period is a time in which no turn starts or ends.
type period struct {
	length           float64
	speakers, labels []string
}

// slice returns the periods outside the collars.
func slice(reference, labels []Turn, collar float64) (periods []period) {
	var cuts []float64
	for _, t := range reference {
		cuts = append(cuts, t.Start-collar, t.Start+collar, t.End-collar, t.End+collar)
	}
	for _, t := range labels {
		cuts = append(cuts, t.Start, t.End)
	}
	slices.Sort(cuts)
	for i := 1; i < len(cuts); i++ {
		at := (cuts[i-1] + cuts[i]) / 2
		near := func(t Turn) bool { return min(math.Abs(t.Start-at), math.Abs(t.End-at)) < collar }
		if !slices.ContainsFunc(reference, near) {
			periods = append(periods, period{cuts[i] - cuts[i-1], speakersAt(reference, at), speakersAt(labels, at)})
		}
	}
	return periods
}

func speakersAt(turns []Turn, at float64) (speakers []string) {
	for _, t := range turns {
		if t.Start <= at && at < t.End && !slices.Contains(speakers, t.Speaker) {
			speakers = append(speakers, t.Speaker)
		}
	}
	return speakers
}

// agreement holds, for each label and speaker, the time that they have in common.
type agreement map[string]map[string]float64

func (a agreement) add(p period, time float64) {
	for _, label := range p.labels {
		if label == "" {
			continue
		}
		if a[label] == nil {
			a[label] = make(map[string]float64)
		}
		for _, speaker := range p.speakers {
			a[label][speaker] += time
		}
	}
}

// best returns the largest common time under a one-to-one mapping. Its cost doubles with each speaker, which suits the
// dozen that can share a microphone.
func (a agreement) best() float64 {
	bits := make(map[string]uint64)
	totals := map[uint64]float64{0: 0} // by the set of speakers that have a label
	for _, times := range a {
		for taken, total := range maps.Clone(totals) {
			for speaker, time := range times {
				if bits[speaker] == 0 {
					bits[speaker] = 1 << len(bits)
				}
				if bit := bits[speaker]; taken&bit == 0 {
					totals[taken|bit] = max(totals[taken|bit], total+time)
				}
			}
		}
	}
	return slices.Max(slices.Collect(maps.Values(totals)))
}
