package result

import (
	"fmt"
	"maps"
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
	lines := r.Lines.Total()
	_, _, _, firstFrames := r.probeMetrics()
	all := map[string]Hist{
		"audio_latency": lines.AudioLatency, "video_latency": lines.VideoLatency, "chat_latency": lines.ChatLatency,
		"sync_offset": lines.SyncOffset, "turn_latency": lines.TurnLatency, "probe_picture": firstFrames,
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

// metric is a measured value, together with the number of samples that it rests on.
type metric struct {
	value   float64
	samples int64
}

// fractions returns the metrics that goals express as percentages. numbers returns the plain counts.
func (r *Result) fractions() map[string]metric {
	both := r.Sound
	both.merge(&r.Video)
	loss := func(c Count) metric { return metric{c.Loss(), c.Received + c.Lost} }
	working, frozen, concealed, _ := r.probeMetrics()
	return map[string]metric{
		"probes": working, "probe_frozen": frozen, "probe_concealed": concealed,
		"loss": loss(both), "sound_loss": loss(r.Sound), "video_loss": loss(r.Video),
		"frozen": {r.Events.FrozenShare(), int64(r.Events.Watched)},
		"joined": {float64(r.People.Joined) / float64(max(r.People.Planned, 1)), int64(r.People.Planned)},
	}
}

func (r *Result) numbers() map[string]metric {
	rooms, checked := Rooms{}, int64(0)
	if r.Rooms != nil {
		rooms, checked = *r.Rooms, 1
	}
	corrupted := r.Sound.Corrupted + r.Video.Corrupted
	packets := r.Sound.Received + r.Video.Received + corrupted
	return map[string]metric{
		"rooms_lost": {float64(rooms.Lost), checked}, "rooms_wrong": {float64(rooms.Wrong), checked},
		"rooms_refused": {float64(rooms.Refused), checked},
		"dropped":       {float64(r.People.Dropped), int64(r.People.Joined)},
		"freezes":       {float64(r.Events.Freezes), int64(r.Events.Watched)},
		"corrupted":     {float64(corrupted), packets},
		"repeated":      {float64(r.Sound.Repeated + r.Video.Repeated), packets},
	}
}

// Kinds of goals.
const (
	isTime = iota
	isFraction
	isNumber
	isDelivery // a fraction of a Kind
)

// Goal is a limit for a measured value.
type Goal struct {
	Text string // as written by the user

	name    string
	kind    int
	percent float64 // percentile of a duration metric, or the constant mean
	role    string  // selects the worst participant of a Kind; empty for the total
	line    string  // selects the participants on one line instead
	above   bool    // the value must be above the limit instead of below it
	equal   bool    // a value equal to the limit meets the goal
	limit   float64 // nanoseconds, a fraction or a number
}

const mean = -1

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
	g.kind = isFraction
	switch kind, line, _ := strings.Cut(g.name, "@"); {
	case line != "" && part == "" && slices.Contains(Kinds, Kind(kind)):
		g.kind, g.name, g.line = isDelivery, kind, line
	case slices.Contains(Kinds, Kind(g.name)):
		if part != "" && part != worstSubscriber && part != worstPublisher {
			return g, fmt.Errorf("%q must be %s or %s, for the worst one", part, worstSubscriber, worstPublisher)
		}
		g.kind, g.role = isDelivery, part
	case !fraction && !number:
		return g, fmt.Errorf("unknown metric %q; use a duration (%s), a percentage (%s), a share of what should "+
			"have arrived %v or a count (%s)",
			g.name, names(none.Times()), names(none.fractions()), Kinds, names(none.numbers()))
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
	g.limit = value / 100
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

// check returns the measured value and whether it meets the goal. A goal with nothing to measure is not met.
func (g *Goal) check(r *Result) Check {
	m, text := g.measure(r)
	if m.samples == 0 {
		return Check{Goal: g.Text, Measured: "not measured"}
	}
	c := Check{Goal: g.Text, Value: m.value, Measured: text}
	c.Met = c.Value < g.limit != g.above && c.Value != g.limit || g.equal && c.Value == g.limit
	if g.kind == isTime {
		c.Value /= float64(time.Millisecond)
	}
	return c
}

// measure returns the goal's metric, in the unit of its limit and as text.
func (g *Goal) measure(r *Result) (metric, string) {
	switch g.kind {
	case isFraction:
		m := r.fractions()[g.name]
		return m, fmt.Sprintf("%.2f%%", 100*m.value)
	case isNumber:
		m := r.numbers()[g.name]
		return m, fmt.Sprintf("%g", m.value)
	case isDelivery:
		a := g.amount(r)
		return metric{a.Share(), a.Expected}, a.Percent()
	}
	h := r.Times()[g.name]
	d := h.Mean()
	if g.percent != mean {
		d = h.At(g.percent)
	}
	return metric{float64(d), h.Count()}, d.Round(100 * time.Microsecond).String()
}

// Measurable reports whether the goal can have anything to measure in a run that has or lacks audio and video.
func (g *Goal) Measurable(audio, video bool) bool {
	switch name, _, _ := strings.Cut(g.name, "@"); name {
	case "sound_gap", "sound_loss", string(Audio), string(TimelyAudio), "audio_latency", "probe_concealed",
		string(TurnStart), string(FirstWord), "turn_latency":
		return audio
	case "picture", "picture_gap", "video_loss", "frozen", "freezes", string(Video), string(Resolution),
		string(FrameRate), string(TimelyVideo), "video_latency", "probe_picture", "probe_frozen":
		return video
	case string(LipSync), "sync_offset":
		return audio && video
	case "e2e", "added", "jitter", "gap", "loss", "corrupted", "repeated":
		return audio || video
	}
	return true
}

// Line returns the name of the line that the goal is about, or "".
func (g *Goal) Line() string { return g.line }

// AboutProbes reports whether only probes measure the goal.
func (g *Goal) AboutProbes() bool { return strings.HasPrefix(g.name, "probe") }
