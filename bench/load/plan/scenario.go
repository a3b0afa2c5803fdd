package plan

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"maille/bench/load"
	"maille/bench/load/result"
	"maille/bench/load/wan"
)

// Limits of a scenario. They are far above what one machine can do, and keep a typing mistake from
// filling it.
const (
	maxFile    = 64 << 10
	maxPeople  = 20_000
	maxNodes   = 32
	maxRegions = wan.MaxRegions
	maxFaults  = 1000
	maxTime    = 7 * 24 * time.Hour
	maxPause   = 24 * time.Hour // between two events of the same kind
)

// Scenario describes a run. bench/load/scenarios/sample.yaml explains its fields.
type Scenario struct {
	Name  string `yaml:"-"`
	About string `yaml:"about"`
	// WAN is the name of the network between the regions.
	WAN  string `yaml:"wan"`
	Seed uint64 `yaml:"seed"`
	// People join during Ramp, and finish negotiating with the others during Settle. Duration is the time after both.
	Ramp      time.Duration `yaml:"ramp"`
	Settle    time.Duration `yaml:"settle"`
	Duration  time.Duration `yaml:"duration"`
	Layout    string        `yaml:"layout"`
	Codec     string        `yaml:"codec"`
	FrameRate int           `yaml:"frame_rate"` // see load.Plan
	// Rooms is how many rooms there are. Each has the people below.
	Rooms       int      `yaml:"rooms"`
	Room        string   `yaml:"-"`
	NoSimulcast bool     `yaml:"no_simulcast"`
	Steady      bool     `yaml:"steady"`   // see load.Plan
	Chromium    bool     `yaml:"chromium"` // see load.Plan
	Regions     []Region `yaml:"regions"`
	// Return, Mute and Chat are how often anybody leaves and comes back, mutes and writes, and Page
	// is how often each person turns a page; 0 is never.
	Return time.Duration `yaml:"return"`
	Page   time.Duration `yaml:"page"`
	Mute   time.Duration `yaml:"mute"`
	Chat   time.Duration `yaml:"chat"`
	Faults []Fault       `yaml:"faults"`
	// Cores is about how many processors the nodes and the people need, or 0 if that is not known.
	Cores int `yaml:"cores"`
	// Goals decide about the verdict.
	Goals []string `yaml:"goals"`
}

// Region is a place with nodes and people.
type Region struct {
	Name string `yaml:"name"`
	// Nodes is how many there are at the start; 1 if it is left out.
	Nodes *int `yaml:"nodes"`
	// People join from here. Some of them have a camera, a microphone or share a screen.
	People      int `yaml:"people"`
	Cameras     int `yaml:"cameras"`
	Microphones int `yaml:"microphones"`
	Screens     int `yaml:"screens"`
	// So many of the cameras and microphones are published muted.
	MutedCameras     int `yaml:"muted_cameras"`
	MutedMicrophones int `yaml:"muted_microphones"`
}

// NodeCount is how many nodes the region has at the start.
func (r Region) NodeCount() int {
	if r.Nodes == nil {
		return 1
	}
	return *r.Nodes
}

// Fault is an action at a time.
type Fault struct {
	// At is counted from the end of the ramp.
	At time.Duration `yaml:"at"`
	Do string        `yaml:"do"`

	Action Action `yaml:"-"`
}

// People is how many participants there are in all rooms.
func (s *Scenario) People() (n int) {
	for _, r := range s.Regions {
		n += r.People
	}
	return n * max(s.Rooms, 1)
}

// WarmUp is the time before the measurement starts.
func (s *Scenario) WarmUp() time.Duration { return s.Ramp + s.Settle }

// Nodes is how many nodes there are at the start.
func (s *Scenario) Nodes() (n int) {
	for _, r := range s.Regions {
		n += r.NodeCount()
	}
	return n
}

// Spread replaces the people by others, spread over the regions that had some. The first ones have a
// camera, a microphone or both, and the subscribers come on top.
func (s *Scenario) Spread(cameras, microphones, subscribers int) {
	s.Cores = 0 // that was for the others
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

// Fit leaves out rooms, or people without a camera, a microphone or a screen, until this many processors are enough.
func (s *Scenario) Fit(cores int) {
	if s.Cores <= cores {
		return
	}
	if s.Rooms > 1 {
		s.Rooms = max(1, s.Rooms*cores/s.Cores)
	} else {
		for i := range s.Regions {
			r := &s.Regions[i]
			r.People = max(r.People*cores/s.Cores, r.Cameras, r.Microphones, r.Screens, min(r.People, 1))
		}
	}
	s.Cores = cores
}

// Last changes the duration, and the times of the faults in proportion.
func (s *Scenario) Last(d time.Duration) {
	for i := range s.Faults {
		s.Faults[i].At = time.Duration(float64(s.Faults[i].At) * float64(d) / float64(s.Duration))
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
	layouts = []string{"speaker", "3x3", "4x4", "5x5", "all", "none"}
	codecs  = []string{"vp8", "vp9", "h264"}
	// regionName has no hyphen, because cut paris-lyon has two of them.
	regionName = regexp.MustCompile(`^[a-z][a-z0-9]{0,30}$`)
)

// Parse reads a scenario. file is its name in errors, each of which is one line.
func Parse(file string, b []byte) (*Scenario, error) {
	if len(b) > maxFile {
		return nil, fmt.Errorf("%s: longer than %d bytes", file, maxFile)
	}
	s := &Scenario{
		WAN: "france", Seed: 1, Ramp: 10 * time.Second, Duration: 30 * time.Second, Layout: "speaker", Codec: "vp8", FrameRate: load.MaxFrameRate,
		Rooms: 1, Room: "bench",
	}
	if err := yaml.UnmarshalWithOptions(b, s, yaml.Strict(), yaml.CustomUnmarshaler(readDuration)); err != nil {
		if y, ok := errors.AsType[*yaml.TypeError](err); ok && y.Token != nil {
			return nil, fmt.Errorf("%s:%d: %q does not fit here; maille bench sample prints a scenario with every field", file, y.Token.Position.Line, y.Token.Value)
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
		return fmt.Errorf("%q is no time; write for example 30s or 1m30s", text)
	}
	return nil
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// Check reports the first mistake, and reads the faults.
func (s *Scenario) Check() error {
	if len(s.Regions) == 0 || len(s.Regions) > maxRegions {
		return fmt.Errorf("regions: it has %d, and needs 1 to %d, such as:  regions: [{name: paris, people: 10, cameras: 3}]", len(s.Regions), maxRegions)
	}
	if _, err := wan.ProfileNamed(s.WAN); err != nil {
		return fmt.Errorf("wan: %w", err)
	}
	switch {
	case !slices.Contains(layouts, s.Layout):
		return fmt.Errorf("layout: no %q; there are %s", s.Layout, strings.Join(layouts, ", "))
	case !slices.Contains(codecs, s.Codec):
		return fmt.Errorf("codec: no %q; there are %s", s.Codec, strings.Join(codecs, ", "))
	case s.FrameRate < load.MinFrameRate || s.FrameRate > load.MaxFrameRate:
		return fmt.Errorf("frame_rate: %d is not %d to %d", s.FrameRate, load.MinFrameRate, load.MaxFrameRate)
	case s.Cores < 0:
		return fmt.Errorf("cores: %d is negative", s.Cores)
	case s.Rooms < 1 || s.Rooms > maxPeople:
		return fmt.Errorf("rooms: %d is not 1 to %d", s.Rooms, maxPeople)
	case s.Duration <= 0 || s.Duration > maxTime:
		return fmt.Errorf("duration: %v is not between 0 and %v; write for example 60s", s.Duration, maxTime)
	case s.Ramp < 0 || s.Ramp > maxTime:
		return fmt.Errorf("ramp: %v is not between 0 and %v; write for example 30s", s.Ramp, maxTime)
	}
	for what, d := range map[string]time.Duration{"settle": s.Settle, "return": s.Return, "page": s.Page, "mute": s.Mute, "chat": s.Chat} {
		if d < 0 || d > maxPause {
			return fmt.Errorf("%s: %v is not between 0 and %v", what, d, maxPause)
		}
	}
	if err := s.checkRegions(); err != nil {
		return err
	}
	if len(s.Faults) > maxFaults {
		return fmt.Errorf("faults: %d are more than %d", len(s.Faults), maxFaults)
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
			return fmt.Errorf("regions: the name %q is not small letters and digits, such as paris", r.Name)
		case seen[r.Name]:
			return fmt.Errorf("regions: there are two of %s", r.Name)
		case r.NodeCount() < 0 || r.People < 0 || r.Cameras < 0 || r.Microphones < 0 || r.Screens < 0 || r.MutedCameras < 0 || r.MutedMicrophones < 0:
			return fmt.Errorf("regions: a number of %s is negative", r.Name)
		case max(r.Cameras, r.Microphones, r.Screens) > r.People:
			return fmt.Errorf("regions: %s has %d people, and more cameras, microphones or screens; each person has at most one", r.Name, r.People)
		case r.MutedCameras > r.Cameras || r.MutedMicrophones > r.Microphones:
			return fmt.Errorf("regions: %s has more muted cameras or microphones than it has cameras or microphones", r.Name)
		case r.People > maxPeople:
			return fmt.Errorf("regions: %d people in %s are more than %d", r.People, r.Name, maxPeople)
		case r.NodeCount() > maxNodes:
			return fmt.Errorf("regions: %d nodes in %s are more than %d", r.NodeCount(), r.Name, maxNodes)
		}
		seen[r.Name] = true
		nodes += r.NodeCount()
	}
	switch n := s.People(); {
	case n == 0:
		return errors.New("regions: nobody joins; write for example people: 10")
	case n > maxPeople:
		return fmt.Errorf("%d people in all rooms are more than %d", n, maxPeople)
	case nodes == 0:
		return errors.New("regions: there is no node; leave nodes out for one in each region")
	case nodes > maxNodes:
		return fmt.Errorf("regions: %d nodes are more than %d", nodes, maxNodes)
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
	for _, name := range f.Action.ends() {
		if !slices.Contains(names, name) {
			return fmt.Errorf("%q: no region %q; there are %s", f.Do, name, strings.Join(names, ", "))
		}
	}
	return nil
}

// ParsedGoals returns the goals.
func (s *Scenario) ParsedGoals() ([]result.Goal, error) {
	return result.ParseSLO(strings.Join(s.Goals, ","))
}
