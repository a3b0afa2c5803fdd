package sizing

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/placement/policy"
)

// maxMeetingSize limits the time of a simulation, which grows with the square of a meeting's size.
const maxMeetingSize = 3000

// Assumptions holds what a plan takes for granted. Numbers and Choices describe the fields.
type Assumptions struct {
	PeakPercent          float64 `json:"peak_percent"`
	PeakFloor            float64 `json:"peak_floor"`
	MeetingSizes         Sizes   `json:"meeting_sizes"`
	AcrossRegionsPercent float64 `json:"across_regions_percent"`
	AllRegionsPercent    float64 `json:"all_regions_percent"`
	CamerasPercent       float64 `json:"cameras_percent"`
	TurnSeconds          float64 `json:"turn_seconds"`
	RelayCost            float64 `json:"relay_cost"`
	Layout               string  `json:"layout"`
	Bitrates             string  `json:"bitrates"`
	RecordedPercent      float64 `json:"recorded_percent"`
	RecordingCores       float64 `json:"recording_cores"`
	RetentionDays        float64 `json:"retention_days"`
	BusyHours            float64 `json:"busy_hours"`
	SubtitlesPercent     float64 `json:"subtitles_percent"`
	SubtitleCores        float64 `json:"subtitle_cores"`
	Minutes              bool    `json:"minutes"`
	LoadPercent          float64 `json:"load_percent"`
	SpareNodes           float64 `json:"spare_nodes"`
	RTTMS                float64 `json:"rtt_ms"`
}

// Defaults returns the assumptions for the public sector, where most meetings are small and involve a single team. The
// costs of recordings and subtitles are the Xeon's in bench/RESULTS.md.
func Defaults() Assumptions {
	return Assumptions{
		PeakPercent: 20, PeakFloor: 30,
		MeetingSizes:         Sizes{{2, 2, 30}, {3, 5, 35}, {6, 10, 22}, {11, 25, 10}, {26, 80, 2.7}, {81, 300, .3}},
		AcrossRegionsPercent: 40, AllRegionsPercent: 37.5,
		CamerasPercent: 100, TurnSeconds: 20, RelayCost: 2, Layout: "speaker", Bitrates: "sdk",
		RecordedPercent: 2, RecordingCores: 0.67, RetentionDays: 30, BusyHours: 6, SubtitleCores: 2,
		LoadPercent: 100 * policy.BusyUtilisation, SpareNodes: 1, RTTMS: 20,
	}
}

// Number describes a numeric assumption.
type Number struct {
	Flag     string
	Value    *float64
	min, max float64
	whole    bool
	About    string
}

// Numbers lists the numeric fields of a.
func (a *Assumptions) Numbers() []Number {
	return []Number{
		{"peak-percent", &a.PeakPercent, 0.1, 100, false, "users who are in a meeting at the peak, in all regions at the same time"},
		{"peak-floor", &a.PeakFloor, 0, maxMeetingSize, true, "minimum participants of a region at the peak, if it has that many users"},
		{"across-regions-percent", &a.AcrossRegionsPercent, 0, 100, false, "meetings with guests, whose region is drawn in proportion to its users"},
		{"all-regions-percent", &a.AllRegionsPercent, 0, 100, false, "of those, meetings with guests from all regions"},
		{"cameras-percent", &a.CamerasPercent, 0, 100, false, "participants whose camera is on"},
		{"turn-seconds", &a.TurnSeconds, lingerSeconds, 3600, false, "time between two changes of speaker"},
		{"relay-cost", &a.RelayCost, 0, 100, false, "CPU time of traffic between nodes, as a multiple of that with clients"},
		{"recorded-percent", &a.RecordedPercent, 0, 100, false, "meetings that are recorded as a composite"},
		{"recording-cores", &a.RecordingCores, 0, 64, false, "cores for one recording"},
		{"retention-days", &a.RetentionDays, 0, 3650, false, "days for which recordings are kept"},
		{"busy-hours", &a.BusyHours, 0, 24, false, "hours at the peak that a working day amounts to, for disk space"},
		{"subtitles-percent", &a.SubtitlesPercent, 0, 100, false, "meetings with subtitles or a transcript from the installed engine"},
		{"subtitle-cores", &a.SubtitleCores, 0, 64, false, "cores for one such meeting"},
		{"load-percent", &a.LoadPercent, 10, 100 * policy.FullUtilisation, false, "highest mean load of a region's nodes, without its spare nodes"},
		{"spare-nodes", &a.SpareNodes, 0, 10, true, "nodes that each region can lose"},
		{"rtt-ms", &a.RTTMS, 1, 600, false, "RTT between two regions, unless both are French regions or their capitals"},
	}
}

// Choice describes an assumption that has one of several values.
type Choice struct {
	Flag   string
	Value  *string
	values []string
	About  string
}

// Choices lists the fields of a that have one of several values.
func (a *Assumptions) Choices() []Choice {
	return []Choice{
		{"layout", &a.Layout, []string{"speaker", "3x3", "4x4", "5x5"}, "video layout: speaker (with 5 thumbnails), 3x3, 4x4 or 5x5"},
		{"bitrates", &a.Bitrates, []string{"sdk", "page"}, "cameras' bitrates: sdk (VP8), or page (the built-in page's VP9)"},
	}
}

func (a *Assumptions) check() error {
	for _, n := range a.Numbers() {
		if v := *n.Value; !(v >= n.min && v <= n.max) {
			return fmt.Errorf("--%s must be between %g and %g", n.Flag, n.min, n.max)
		} else if n.whole && v != math.Trunc(v) {
			return fmt.Errorf("--%s must be a whole number", n.Flag)
		}
	}
	for _, c := range a.Choices() {
		if !slices.Contains(c.values, *c.Value) {
			return fmt.Errorf("--%s must be one of %s", c.Flag, strings.Join(c.values, ", "))
		}
	}
	if a.Minutes && a.SubtitlesPercent == 0 {
		return errors.New("minutes need a transcript; add the share of meetings that have one, such as --subtitles-percent 10")
	}
	return nil
}

func (a *Assumptions) rtt() time.Duration { return time.Duration(a.RTTMS * float64(time.Millisecond)) }

// participants returns how many of a region's users are in a meeting at the peak.
func (a *Assumptions) participants(users int) int {
	return max(ceil(float64(users)*a.PeakPercent/100), min(users, int(a.PeakFloor)))
}

// ceil rounds up, but not for the rounding error of a product such as 100 × 0.07.
func ceil(x float64) int { return int(math.Ceil(x - 1e-9)) }

// SizeRange is a range of equally likely meeting sizes.
type SizeRange struct {
	Min    int     `json:"min"`
	Max    int     `json:"max"`
	Weight float64 `json:"weight"` // relative number of meetings
}

// Sizes is a distribution of meeting sizes. It implements pflag.Value, in the form "2=30,3-5=70".
type Sizes []SizeRange

// Set replaces s. The weight of a range defaults to 1.
func (s *Sizes) Set(text string) error {
	var sizes Sizes
	for part := range strings.SplitSeq(text, ",") {
		span, weight, weighted := strings.Cut(strings.TrimSpace(part), "=")
		low, high, isRange := strings.Cut(span, "-")
		if !weighted {
			weight = "1"
		}
		if !isRange {
			high = low
		}
		// Text that is not a number becomes 0, which is out of range.
		var r SizeRange
		r.Min, _ = strconv.Atoi(low)
		r.Max, _ = strconv.Atoi(high)
		r.Weight, _ = strconv.ParseFloat(weight, 64)
		if r.Min < 2 || r.Max < r.Min || r.Max > maxMeetingSize || !(r.Weight >= 1e-6 && r.Weight <= 1e9) {
			return fmt.Errorf("%q is not a size from 2 to %d with a positive weight; for example, use 10 or 2=30,3-10=70", part, maxMeetingSize)
		}
		sizes = append(sizes, r)
	}
	*s = sizes
	return nil
}

func (s *Sizes) String() string {
	var parts []string
	for _, r := range *s {
		span := strconv.Itoa(r.Min)
		if r.Max > r.Min {
			span += "-" + strconv.Itoa(r.Max)
		}
		parts = append(parts, fmt.Sprintf("%s=%g", span, r.Weight))
	}
	return strings.Join(parts, ",")
}

// Type names the value in the help text.
func (*Sizes) Type() string { return "sizes" }

func (s *Sizes) mean() float64 {
	var participants, meetings float64
	for _, r := range *s {
		participants, meetings = participants+r.Weight*float64(r.Min+r.Max)/2, meetings+r.Weight
	}
	return participants / meetings
}
