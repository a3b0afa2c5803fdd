package result

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Times returns the duration histograms by the names used in goals and reports.
func (r *Result) Times() map[string]Hist {
	gaps := r.SoundGaps.Clone()
	gaps.Merge(&r.PictureGaps)
	added, between := r.Added()
	added.Merge(&between)
	all := map[string]Hist{
		"join": r.Join, "picture": r.Picture, "e2e": r.Delay(), "added": added, "jitter": r.Jitter,
		"gap": gaps, "sound_gap": r.SoundGaps, "picture_gap": r.PictureGaps, "recovery": r.Recovery(),
	}
	for region, gaps := range r.RegionGaps {
		all[regionGapPrefix+region] = gaps
	}
	return all
}

// regionGapPrefix starts the name of a region's gap histogram, as in gap@lyon.p95.
const regionGapPrefix = "gap@"

// Added returns the latency that the servers add on top of the idle network's latency (Link.Delay). Within a region it
// is added by one node, and between regions by two nodes and their link.
func (r *Result) Added() (within, between Hist) {
	for i := range r.Paths {
		p := &r.Paths[i]
		if p.From == p.To {
			within.Merge(&p.Delay)
			continue
		}
		network := time.Duration(0)
		for _, l := range r.Links {
			if l.From == p.From && l.To == p.To {
				network = l.Delay
			}
		}
		between.mergeMinus(&p.Delay, network)
	}
	return within, between
}

// FrozenShare returns the fraction of the viewing time during which video was frozen, or 0 without video. Unlike the
// number of freezes, it does not depend on the size or the duration of a run.
func (e *Events) FrozenShare() float64 {
	return float64(e.Frozen) / float64(max(e.Watched, e.Frozen, 1))
}

// fractions returns the metrics that goals express as percentages. numbers returns the plain counts.
func (r *Result) fractions() map[string]float64 {
	both := r.Sound
	both.merge(&r.Video)
	return map[string]float64{
		"loss": both.Loss(), "sound_loss": r.Sound.Loss(), "video_loss": r.Video.Loss(), "frozen": r.Events.FrozenShare(),
		"joined": float64(r.People.Joined) / float64(max(r.People.Planned, 1)),
	}
}

func (r *Result) numbers() map[string]float64 {
	rooms := Rooms{Lost: unknown, Wrong: unknown, Refused: unknown}
	if r.Rooms != nil {
		rooms = *r.Rooms
	}
	return map[string]float64{
		"rooms_lost": float64(rooms.Lost), "rooms_wrong": float64(rooms.Wrong), "rooms_refused": float64(rooms.Refused), "dropped": float64(r.People.Dropped), "freezes": float64(r.Events.Freezes),
		"corrupted": float64(r.Sound.Corrupted + r.Video.Corrupted), "repeated": float64(r.Sound.Repeated + r.Video.Repeated),
	}
}

// Kinds of goals.
const (
	isTime = iota
	isFraction
	isNumber
)

// Goal is a limit for a measured value.
type Goal struct {
	Text string // as written by the user

	name    string
	kind    int
	percent float64 // percentile of a duration metric, or the constant mean
	above   bool    // the value must be above the limit instead of below it
	equal   bool    // a value equal to the limit meets the goal
	limit   float64 // nanoseconds, a fraction or a number
}

const mean = -1

// unknown stands for a count that was not measured. It is large enough to fail any upper limit.
const unknown = math.MaxInt32

// maxGoalsSize is the length limit for a list of goals, in bytes.
const maxGoalsSize = 4096

// ParseSLO parses goals such as "e2e.p99<250ms,gap.p95<3s,loss<1%". Goals apply to the whole period after the ramp, not
// to each second.
func ParseSLO(text string) (goals []Goal, err error) {
	if len(text) > maxGoalsSize {
		return nil, fmt.Errorf("the list of goals is %d bytes long; the limit is %d", len(text), maxGoalsSize)
	}
	for one := range strings.SplitSeq(text, ",") {
		if one = strings.TrimSpace(one); one == "" {
			continue
		}
		g, err := parseGoal(one)
		if err != nil {
			return nil, fmt.Errorf("goal %q: %w", one, err)
		}
		goals = append(goals, g)
	}
	return goals, nil
}

func parseGoal(text string) (g Goal, err error) {
	g.Text = text
	at := strings.IndexAny(text, "<>")
	if at < 0 {
		return g, fmt.Errorf("missing < or >; use a goal such as e2e.p99<250ms")
	}
	g.above = text[at] == '>'
	limit, equal := strings.CutPrefix(text[at+1:], "=")
	g.equal, limit = equal, strings.TrimSpace(limit)
	var part string
	g.name, part, _ = strings.Cut(strings.TrimSpace(text[:at]), ".")
	var none Result
	if _, ok := none.Times()[g.name]; ok || strings.HasPrefix(g.name, regionGapPrefix) {
		if g.percent, err = parseStatistic(part); err != nil {
			return g, fmt.Errorf("%w; use a name such as %s.p99", err, g.name)
		}
		d, err := time.ParseDuration(limit)
		if err != nil {
			return g, fmt.Errorf("%q is not a duration; use a value such as 250ms or 3s", limit)
		}
		g.limit = float64(d)
		return g, nil
	}
	_, fraction := none.fractions()[g.name]
	_, number := none.numbers()[g.name]
	switch {
	case !fraction && !number:
		return g, fmt.Errorf("unknown metric %q; use a duration (%s), a percentage (%s) or a count (%s)",
			g.name, names(none.Times()), names(none.fractions()), names(none.numbers()))
	case part != "":
		return g, fmt.Errorf("only durations have percentiles; the durations are %s", names(none.Times()))
	}
	if number {
		if g.limit, err = strconv.ParseFloat(limit, 64); err != nil {
			return g, fmt.Errorf("%q is not a number", limit)
		}
		g.kind = isNumber
		return g, nil
	}
	digits, found := strings.CutSuffix(limit, "%")
	value, err := strconv.ParseFloat(digits, 64)
	if !found || err != nil {
		return g, fmt.Errorf("%q is not a percentage; use a value such as 1%%", limit)
	}
	g.kind, g.limit = isFraction, value/100
	return g, nil
}

func names[V any](m map[string]V) string { return strings.Join(slices.Sorted(maps.Keys(m)), ", ") }

func parseStatistic(text string) (float64, error) {
	switch text {
	case "max":
		return 100, nil
	case "mean":
		return mean, nil
	}
	number, found := strings.CutPrefix(text, "p")
	percent, err := strconv.ParseFloat(number, 64)
	if !found || err != nil || !(percent > 0 && percent <= 100) {
		return 0, fmt.Errorf("statistic %q must be p1 to p100, max or mean", text)
	}
	return percent, nil
}

// check returns the measured value and whether it meets the goal. A goal without any measurements is not met.
func (g *Goal) check(r *Result) Check {
	c := Check{Goal: g.Text}
	switch g.kind {
	case isFraction:
		c.Value = r.fractions()[g.name]
	case isNumber:
		c.Value = r.numbers()[g.name]
	default:
		h := r.Times()[g.name]
		if h.Count() == 0 {
			c.Measured = "not measured"
			return c
		}
		d := h.Mean()
		if g.percent != mean {
			d = h.At(g.percent)
		}
		c.Value = float64(d)
	}
	c.Met = c.Value < g.limit != g.above && c.Value != g.limit || g.equal && c.Value == g.limit
	switch g.kind {
	case isFraction:
		c.Measured = fmt.Sprintf("%.2f%%", 100*c.Value)
	case isNumber:
		c.Measured = fmt.Sprintf("%g", c.Value)
	default:
		c.Measured = time.Duration(c.Value).Round(100 * time.Microsecond).String()
		c.Value /= float64(time.Millisecond)
	}
	return c
}
