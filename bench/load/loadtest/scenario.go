package loadtest

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"maille/bench/load"
	"maille/bench/load/access"
	"maille/bench/load/result"
	"maille/bench/load/script"
	"maille/bench/load/wan"
)

// Limits of a scenario. They are far above what one machine can handle, and exist only so that a typo cannot exhaust
// the machine's resources.
const (
	maxFileSize     = 64 << 10
	maxParticipants = load.MaxRunParticipants
	maxNodes        = 32
	maxRegions      = wan.MaxRegions
	maxFaults       = 1000
	maxDuration     = 7 * 24 * time.Hour
	maxInterval     = 24 * time.Hour // longest interval between recurring events
)

// Scenario describes a run. bench/load/scenarios/sample.yaml explains its fields.
type Scenario struct {
	Name  string `yaml:"-"`
	About string `yaml:"about"`
	// WAN is the name of the network between the regions.
	WAN  string `yaml:"wan"`
	Seed uint64 `yaml:"seed"`
	// Participants join during Ramp and finish negotiating during Settle. The measurement follows and lasts for
	// Duration.
	Ramp      time.Duration `yaml:"ramp"`
	Settle    time.Duration `yaml:"settle"`
	Duration  time.Duration `yaml:"duration"`
	Layout    string        `yaml:"layout"`
	Codec     string        `yaml:"codec"`
	FrameRate int           `yaml:"frame_rate"` // see load.Plan
	// Rooms is the number of rooms. Each room has all the participants listed in Regions.
	Rooms       int      `yaml:"rooms"`
	Room        string   `yaml:"-"`
	NoSimulcast bool     `yaml:"no_simulcast"`
	Steady      bool     `yaml:"steady"`        // see load.Plan
	Independent bool     `yaml:"independent"`   // see load.Plan
	Chromium    bool     `yaml:"chromium"`      // see load.Plan
	BuiltInPage bool     `yaml:"built_in_page"` // see load.Plan
	Link        string   `yaml:"-"`
	MutedLast   bool     `yaml:"muted_last"` // see load.Plan
	Regions     []Region `yaml:"regions"`
	// Return, Mute and Chat are the mean intervals between rejoins, mute toggles and chat messages, counted across all
	// participants. Page is the mean interval at which each participant switches to the next page of its layout. 0
	// means never.
	Return time.Duration `yaml:"return"`
	Page   time.Duration `yaml:"page"`
	Mute   time.Duration `yaml:"mute"`
	Chat   time.Duration `yaml:"chat"`
	// Applause is the mean interval between the reactions of each participant. 0 means never.
	Applause time.Duration `yaml:"applause"`
	Faults   []Fault       `yaml:"faults"`
	// Stages change the number of rooms after the ramp, and replace Duration.
	Stages   []Stage       `yaml:"stages"`
	Lines    []access.Line `yaml:"lines"`
	Probes   []Probe       `yaml:"probes"`
	Turn     time.Duration `yaml:"turn"`      // see load.Plan
	RollCall bool          `yaml:"roll_call"` // see load.Plan
	// Cores is the approximate number of cores that the nodes and participants need, or 0 if unknown.
	Cores int `yaml:"cores"`
	// Goals determine whether the run passes.
	Goals []string `yaml:"goals"`
}

// Region is a location with nodes and participants.
type Region struct {
	Name string `yaml:"name"`
	// Nodes is the initial number of nodes. The default is 1.
	Nodes *int `yaml:"nodes"`
	// People is the number of participants that join from this region. The next three fields say how many of them
	// publish a camera, a microphone and a screen share.
	People      int `yaml:"people"`
	Cameras     int `yaml:"cameras"`
	Microphones int `yaml:"microphones"`
	Screens     int `yaml:"screens"`
	// The number of cameras and microphones that are published muted.
	MutedCameras     int `yaml:"muted_cameras"`
	MutedMicrophones int `yaml:"muted_microphones"`
}

// NodeCount returns the initial number of nodes in the region.
func (r Region) NodeCount() int {
	if r.Nodes == nil {
		return 1
	}
	return *r.Nodes
}

// Fault is a scheduled action.
type Fault struct {
	// At is relative to the end of the ramp.
	At time.Duration `yaml:"at"`
	Do string        `yaml:"do"`

	Action Action `yaml:"-"`
}

// FirstRoom returns the name of the scenario's first room.
func (s *Scenario) FirstRoom() string {
	room := cmp.Or(s.Room, "bench")
	if s.roomCount() > 1 {
		return room + "-1"
	}
	return room
}

// People returns the total number of participants in all rooms.
func (s *Scenario) People() (n int) {
	for _, r := range s.Regions {
		n += r.People
	}
	return n * s.roomCount()
}

// WarmUp returns the time before the measurement starts.
func (s *Scenario) WarmUp() time.Duration { return s.Ramp + s.Settle }

// Nodes returns the initial number of nodes in all regions.
func (s *Scenario) Nodes() (n int) {
	for _, r := range s.Regions {
		n += r.NodeCount()
	}
	return n
}

// Spread replaces the scenario's participants with new ones, distributed over the regions that had participants.
// Publishers are created first, each with a camera, a microphone or both. subscribers is the number of additional
// participants that publish nothing.
func (s *Scenario) Spread(cameras, microphones, subscribers int) {
	s.Cores = 0 // the estimate no longer applies
	var where []*Region
	for i := range s.Regions {
		if r := &s.Regions[i]; r.People > 0 {
			*r = Region{Name: r.Name, Nodes: r.Nodes}
			where = append(where, r)
		}
	}
	for i := range max(cameras, microphones) + subscribers {
		r := where[i%len(where)]
		r.People++
		if i < cameras {
			r.Cameras++
		}
		if i < microphones {
			r.Microphones++
		}
	}
}

// Fit scales the scenario down to the given number of cores, by removing rooms or participants that publish nothing.
func (s *Scenario) Fit(cores int) {
	if s.Cores <= cores {
		return
	}
	if s.roomCount() > 1 {
		s.Rooms = max(1, s.Rooms*cores/s.Cores)
		for i := range s.Stages {
			s.Stages[i].Rooms = max(1, s.Stages[i].Rooms*cores/s.Cores)
		}
	} else {
		for i := range s.Regions {
			r := &s.Regions[i]
			r.People = max(r.People*cores/s.Cores, r.Cameras, r.Microphones, r.Screens, min(r.People, 1))
		}
	}
	s.Cores = cores
}

// Last sets the duration, and scales the times of the faults and stages in proportion.
func (s *Scenario) Last(d time.Duration) {
	for i := range s.Faults {
		s.Faults[i].At = time.Duration(float64(s.Faults[i].At) * float64(d) / float64(s.Duration))
	}
	for i := range s.Stages {
		s.Stages[i].Duration = time.Duration(float64(s.Stages[i].Duration) * float64(d) / float64(s.Duration))
	}
	s.Duration = d
}

// RegionNames lists the regions in order.
func (s *Scenario) RegionNames() (out []string) {
	for _, r := range s.Regions {
		out = append(out, r.Name)
	}
	return out
}

var (
	codecs = []string{"vp8", "vp9", "h264"}
	// regionName excludes hyphens, because a hyphen separates the two regions in "cut paris-lyon".
	regionName = regexp.MustCompile(`^[a-z][a-z0-9]{0,30}$`)
)

// crlfComment matches a comment that ends in CRLF, which the YAML lexer would count as two lines.
var crlfComment = regexp.MustCompile(`(#.*)\r\n`)

// Parse parses and validates a scenario. Errors are a single line and start with file.
func Parse(file string, b []byte) (*Scenario, error) {
	if len(b) > maxFileSize {
		return nil, fmt.Errorf("%s: the file is larger than %d bytes", file, maxFileSize)
	}
	s := &Scenario{
		WAN: "france", Seed: 1, Ramp: 10 * time.Second, Duration: 30 * time.Second, Layout: "speaker",
		FrameRate: load.MaxFrameRate, Rooms: 1, Room: "bench",
	}
	b = crlfComment.ReplaceAll(b, []byte("$1\n"))
	if err := yaml.UnmarshalWithOptions(b, s, yaml.Strict(), yaml.CustomUnmarshaler(readDuration)); err != nil {
		if y, ok := errors.AsType[*yaml.TypeError](err); ok && y.Token != nil {
			return nil, fmt.Errorf("%s:%d: %q has the wrong type for this field; maille bench sample prints a scenario with every field", file, y.Token.Position.Line, y.Token.Value)
		}
		if y, ok := errors.AsType[yaml.Error](err); ok && y.GetToken() != nil {
			return nil, fmt.Errorf("%s:%d: %s; maille bench sample prints a scenario with every field", file, y.GetToken().Position.Line, y.GetMessage())
		}
		return nil, fmt.Errorf("%s: %s", file, firstLine(err.Error()))
	}
	if err := s.Check(); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return s, nil
}

func readDuration(d *time.Duration, b []byte) (err error) {
	text := strings.Trim(strings.TrimSpace(string(b)), `"'`)
	if *d, err = time.ParseDuration(text); err != nil {
		return fmt.Errorf("invalid duration %q; use a value such as 30s or 1m30s", text)
	}
	return nil
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// Check validates the scenario and parses its faults. It returns the first error.
func (s *Scenario) Check() error {
	if len(s.Regions) == 0 || len(s.Regions) > maxRegions {
		return fmt.Errorf("regions: found %d, but a scenario needs 1 to %d, for example:  regions: [{name: paris, people: 10, cameras: 3}]", len(s.Regions), maxRegions)
	}
	if _, err := wan.ProfileNamed(s.WAN); err != nil {
		return fmt.Errorf("wan: %w", err)
	}
	switch {
	case !slices.Contains(script.Layouts, s.Layout):
		return fmt.Errorf("layout: unknown layout %q; use one of %s", s.Layout, strings.Join(script.Layouts, ", "))
	case s.Codec != "" && !slices.Contains(codecs, s.Codec):
		return fmt.Errorf("codec: unknown codec %q; use one of %s", s.Codec, strings.Join(codecs, ", "))
	case s.FrameRate < load.MinFrameRate || s.FrameRate > load.MaxFrameRate:
		return fmt.Errorf("frame_rate: %d is not between %d and %d", s.FrameRate, load.MinFrameRate, load.MaxFrameRate)
	case s.Turn != 0 && (s.Turn < load.MinTurn || s.Turn > maxInterval):
		return fmt.Errorf("turn: %v is not between %v and %v", s.Turn, load.MinTurn, maxInterval)
	case s.RollCall && s.Steady:
		return errors.New("roll_call: steady microphones take no turns; remove one of the two fields")
	case s.Cores < 0:
		return fmt.Errorf("cores: %d is negative", s.Cores)
	case s.Rooms < 1 || s.Rooms > maxParticipants:
		return fmt.Errorf("rooms: %d is not between 1 and %d", s.Rooms, maxParticipants)
	case s.Duration <= 0 || s.Duration > maxDuration:
		return fmt.Errorf("duration: %v is not between 0 and %v; use a value such as 60s", s.Duration, maxDuration)
	case s.Ramp < 0 || s.Ramp > maxDuration:
		return fmt.Errorf("ramp: %v is not between 0 and %v; use a value such as 30s", s.Ramp, maxDuration)
	}
	for what, d := range map[string]time.Duration{
		"settle": s.Settle, "return": s.Return, "page": s.Page, "mute": s.Mute, "chat": s.Chat, "applause": s.Applause,
	} {
		if d < 0 || d > maxInterval {
			return fmt.Errorf("%s: %v is not between 0 and %v", what, d, maxInterval)
		}
	}
	if err := s.checkStages(); err != nil {
		return fmt.Errorf("stages: %w", err)
	}
	if err := cmp.Or(s.checkRegions(), s.checkClients()); err != nil {
		return err
	}
	if len(s.Faults) > maxFaults {
		return fmt.Errorf("faults: %d faults exceed the limit of %d", len(s.Faults), maxFaults)
	}
	for i := range s.Faults {
		if err := s.checkFault(&s.Faults[i]); err != nil {
			return fmt.Errorf("faults: %w", err)
		}
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	if _, err := s.ParsedGoals(); err != nil {
		return fmt.Errorf("goals: %w", err)
	}
	return nil
}

func (s *Scenario) checkRegions() error {
	seen := make(map[string]bool)
	nodes := 0
	for _, r := range s.Regions {
		switch {
		case !regionName.MatchString(r.Name):
			return fmt.Errorf("regions: invalid name %q; use lower-case letters and digits, such as paris", r.Name)
		case seen[r.Name]:
			return fmt.Errorf("regions: %s is listed twice", r.Name)
		case r.NodeCount() < 0 || r.People < 0 || r.Cameras < 0 || r.Microphones < 0 || r.Screens < 0 || r.MutedCameras < 0 || r.MutedMicrophones < 0:
			return fmt.Errorf("regions: %s has a negative count", r.Name)
		case max(r.Cameras, r.Microphones, r.Screens) > r.People:
			return fmt.Errorf("regions: %s has more cameras, microphones or screens than its %d participants; each participant can publish at most one of each", r.Name, r.People)
		case r.MutedCameras > r.Cameras || r.MutedMicrophones > r.Microphones:
			return fmt.Errorf("regions: %s has more muted cameras or microphones than it has cameras or microphones", r.Name)
		case r.People > maxParticipants:
			return fmt.Errorf("regions: %d participants in %s exceed the limit of %d", r.People, r.Name, maxParticipants)
		case r.NodeCount() > maxNodes:
			return fmt.Errorf("regions: %d nodes in %s exceed the limit of %d", r.NodeCount(), r.Name, maxNodes)
		}
		seen[r.Name] = true
		nodes += r.NodeCount()
	}
	switch n := s.People(); {
	case n == 0:
		return errors.New("regions: nobody joins the meeting; add participants to a region, for example with people: 10")
	case n > maxParticipants:
		return fmt.Errorf("%d participants across all rooms exceed the limit of %d", n, maxParticipants)
	case nodes == 0:
		return errors.New("regions: no region has a node; omit the nodes field to get one node per region")
	case nodes > maxNodes:
		return fmt.Errorf("regions: %d nodes exceed the limit of %d", nodes, maxNodes)
	}
	return nil
}

func (s *Scenario) checkFault(f *Fault) (err error) {
	if f.Action, err = ParseAction(f.Do); err != nil {
		return err
	}
	if f.At < 0 || f.At >= s.Duration {
		return fmt.Errorf("%q at %v is not within the duration of %v", f.Do, f.At, s.Duration)
	}
	names := s.RegionNames()
	for _, name := range f.Action.regions() {
		if !slices.Contains(names, name) {
			return fmt.Errorf("%q: unknown region %q; use one of %s", f.Do, name, strings.Join(names, ", "))
		}
	}
	return nil
}

// ParsedGoals parses the scenario's goals.
func (s *Scenario) ParsedGoals() ([]result.Goal, error) {
	return result.ParseSLO(strings.Join(s.Goals, ","))
}

// DropUnmeasurableGoals removes the goals about media that no participant publishes or subscribes to. Flags that remove
// a scenario's cameras or microphones would otherwise make it fail.
func (s *Scenario) DropUnmeasurableGoals() {
	audio, video := false, false
	for _, r := range s.Regions {
		audio, video = audio || r.Microphones > 0, video || r.Cameras+r.Screens > r.MutedCameras
	}
	listens, watches := s.Layout != "none", s.Layout != "none" && s.Layout != "audio"
	s.Goals = slices.DeleteFunc(s.Goals, func(text string) bool {
		goals, err := result.ParseSLO(text)
		return err == nil && len(goals) == 1 && !goals[0].Measurable(audio && listens, video && watches)
	})
}
