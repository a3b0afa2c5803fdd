// Package load simulates hundreds of meeting participants in one process, using the LiveKit protocol, and measures the
// media that they receive.
package load

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"maille/bench/load/access"
	"maille/bench/load/clip"
	"maille/bench/load/result"
	"maille/bench/load/script"
	"maille/node/auth"
)

// Plan describes the work of one load generator process. It is sent to the process as JSON.
type Plan struct {
	Seed uint64 `json:"seed"`
	// Key signs the access tokens. A token is valid for one identity, so each participant needs its own.
	Key Key `json:"key"`
	// Regions lists all regions of the run, in the same order in every process. It defaults to the regions of Groups.
	Regions []string `json:"regions"`
	Groups  []Group  `json:"groups"`
	// Remote lists the groups that the other processes of the run simulate. Their URLs are not used.
	Remote []Group `json:"remote,omitempty"`
	// Participants join gradually during Ramp, except in its final Settle period. The measurement starts after Ramp and
	// lasts for Duration.
	Ramp     time.Duration `json:"ramp"`
	Settle   time.Duration `json:"settle"`
	Duration time.Duration `json:"duration"`
	// Layout is the video layout of each participant: speaker, 3x3, 4x4, 5x5, all (every video at full size), audio
	// (no video) or none (no subscriptions).
	Layout string `json:"layout"`
	Codec  string `json:"codec"` // vp8, vp9 or h264
	// PageRates gives the simulcast encodings the bitrates of the built-in page's VP9.
	PageRates bool `json:"page_rates,omitempty"`
	// FrameRate is the frame rate of cameras and screen shares. The default and maximum is 30 fps. At lower rates, VP8
	// and H264 keep their bitrate. The VP9 recording plays more slowly, so its bitrate falls in proportion.
	FrameRate int `json:"frame_rate"`
	// NoSimulcast makes cameras send a single encoding. VP9 always sends its layers in one stream.
	NoSimulcast bool `json:"no_simulcast"`
	// Steady produces a constant load, for comparing the resource usage of servers on identical traffic. All
	// microphones send speech continuously, without the audio levels that servers use to select speakers, and
	// publishers subscribe to nothing.
	// It implies Independent.
	Steady bool `json:"steady"`
	// Independent makes each camera and microphone send within 1 ms of its own schedule, as real clients do. Otherwise
	// they all send together every 10 ms, which uses less CPU both here and on the servers. It also disables UDP GRO,
	// so the cost of splitting a server's UDP_SEGMENT batches is charged to the server, as with a NIC that has no
	// segmentation offload.
	Independent bool `json:"independent,omitempty"`
	// Chromium makes every participant signal like livekit-client in Chromium: one peer connection, offers with
	// Chromium's codec lists in each m-line, and WebSocket compression. Otherwise every second participant uses two
	// peer connections, and offers list four codecs.
	Chromium bool `json:"chromium"`
	// BuiltInPage makes every participant behave like that page: it has two peer connections, and subscribes only to the
	// videos on screen and to open microphones.
	BuiltInPage bool `json:"built_in_page,omitempty"`
	// Link is a guest link of the meeting service, by which participants enter instead of using Key and their group's room.
	Link string `json:"link,omitempty"`
	// MutedLast gives the muted tracks to the participants that join last, so that they join while media is flowing.
	MutedLast bool `json:"muted_last,omitempty"`
	// The mean intervals at which each participant leaves and rejoins (Return), switches to the next page of its layout
	// (Page), mutes or unmutes (Mute), and sends a chat message (Chat). 0 means never.
	Return time.Duration `json:"return"`
	Page   time.Duration `json:"page"`
	Mute   time.Duration `json:"mute"`
	Chat   time.Duration `json:"chat"`
	// Applause is the mean interval between the reactions of each participant. They are load, and are not counted.
	Applause time.Duration `json:"applause,omitempty"`
	// Turn is the length of every speaking turn, or 0 for random ones.
	Turn time.Duration `json:"turn,omitempty"`
	// RollCall makes each turn one word, from the end of the ramp. The speaker switches its microphone on, speaks 300
	// ms later, and mutes. Microphones that do not start muted are published at their first turn.
	RollCall bool `json:"roll_call,omitempty"`
	// Lines are shared out among the participants of all processes. Probes has the line of each probe of this one.
	Lines  []access.Line `json:"lines,omitempty"`
	Probes []access.Line `json:"probes,omitempty"`
	// TURNCertificate, in PEM, replaces the system's roots for TURN over TLS.
	TURNCertificate string `json:"turn_certificate,omitempty"`
	// Meetings has an entry for each room, unless they all last for the whole run.
	Meetings []Meeting `json:"meetings,omitempty"`
	// WANDelay is the longest one-way delay that is emulated between regions.
	WANDelay time.Duration `json:"wan_delay,omitempty"`
}

// Meeting is when a room is in use. Without a Start it fills during the ramp, and without an End it stays.
type Meeting struct {
	Start time.Duration `json:"start,omitempty"`
	End   time.Duration `json:"end,omitempty"`
}

// ArrivalSpread is the time after a meeting's Start in which its participants arrive.
const ArrivalSpread = 3 * time.Second

// MinTurn leaves a speaker the time to unmute and to say something.
const MinTurn = time.Second

func (p *Plan) meeting(room int) Meeting {
	if room < len(p.Meetings) {
		return p.Meetings[room]
	}
	return Meeting{}
}

// Hooks connects a run to the process that started it. Both functions are optional.
type Hooks struct {
	// Ready is called when the run is prepared, which starts when it returns. The processes of one run must start
	// together, because each follows the same script by its own clock. It returns by how much the clock of each
	// region's process is ahead of a common one.
	Ready func() (clocks map[string]time.Duration, err error)
	// Progress is called once a second.
	Progress func(result.Snapshot)
}

// Key is an API key and secret for the servers under test.
type Key struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
}

// Token returns a participant's access token. Its roomCreate grant lets the join create the room on a server with
// room.auto_create: false, in maille as in LiveKit.
func (k Key) Token(room, identity string) (string, error) {
	grants := &auth.Grants{RoomJoin: true, RoomCreate: true, Room: room}
	return auth.Mint(k.ID, k.Secret, &auth.Claims{Identity: identity, Name: identity, Video: grants}, auth.DefaultTTL)
}

// Group is a set of participants in one region.
type Group struct {
	Region string `json:"region"`
	URL    string `json:"url"` // ws://host:port
	// Others are fallback URLs that are tried in turn when URL does not respond, as a load balancer would do.
	Others []string `json:"others"`
	Room   string   `json:"room"`
	// If Rooms is greater than 1, the rooms are named Room-1, Room-2 and so on. The counts below apply to each room.
	Rooms       int `json:"rooms"`
	People      int `json:"people"`
	Cameras     int `json:"cameras"`     // participants with a camera
	Microphones int `json:"microphones"` // participants with a microphone
	Screens     int `json:"screens"`     // participants that share a screen
	// The first MutedCameras cameras and MutedMicrophones microphones are published muted. A muted microphone is
	// unmuted while it is its participant's turn to speak.
	MutedCameras     int `json:"muted_cameras"`
	MutedMicrophones int `json:"muted_microphones"`
}

// Limits of a plan.
const (
	MaxParticipants = 10_000 // each uses about 200 kB of memory and two sockets
	// MaxRunParticipants limits all processes together, so that a typo cannot exhaust the machines.
	MaxRunParticipants = 20_000
	maxRegions         = 255 // a stamp stores the region in one byte
)

// The valid range of Plan.FrameRate. Below the minimum, receivers would mistake the interval between frames for a
// freeze and request keyframes.
const MinFrameRate, MaxFrameRate = 15, 30

func (p *Plan) frameInterval() time.Duration { return time.Second / time.Duration(p.FrameRate) }

// frameSizes returns the width and height of a camera's layers, smallest first.
func (p *Plan) frameSizes() [3][2]int {
	if clip.Layered(p.Codec) {
		return clip.SVCSizes
	}
	return clip.Sizes
}

// check validates the plan and fills in defaults.
func (p *Plan) check() error {
	p.Layout, p.Codec = cmp.Or(p.Layout, "speaker"), cmp.Or(p.Codec, "vp8")
	if p.FrameRate = cmp.Or(p.FrameRate, MaxFrameRate); p.FrameRate < MinFrameRate || p.FrameRate > MaxFrameRate {
		return fmt.Errorf("invalid frame rate %d; it must be between %d and %d", p.FrameRate, MinFrameRate, MaxFrameRate)
	}
	if !slices.Contains(script.Layouts, p.Layout) {
		return fmt.Errorf("unknown layout %q; use one of %s", p.Layout, strings.Join(script.Layouts, ", "))
	}
	if mimes[p.Codec] == "" {
		return fmt.Errorf("unknown codec %q; use one of vp8, vp9, h264", p.Codec)
	}
	if p.Key.ID == "" || p.Key.Secret == "" {
		return errors.New("missing API key or secret; use a pair from keys in the server configuration")
	}
	if p.Duration <= 0 || p.Ramp < 0 {
		return fmt.Errorf("invalid duration %s or ramp %s; use a positive duration such as 30s", p.Duration, p.Ramp)
	}
	if p.Turn != 0 && p.Turn < MinTurn {
		return fmt.Errorf("a turn of %v is shorter than %v", p.Turn, MinTurn)
	}
	if p.RollCall && p.Steady {
		return errors.New("a roll call cannot be steady")
	}
	if err := access.Check(p.Lines); err != nil {
		return err
	}
	p.Independent = p.Independent || p.Steady
	p.Groups, p.Remote = slices.Clone(p.Groups), slices.Clone(p.Remote)
	participants, err := p.checkGroups(p.Groups)
	if err != nil {
		return err
	}
	if participants == 0 || participants > MaxParticipants {
		return fmt.Errorf("the plan has %d participants; one process can simulate 1 to %d",
			participants, MaxParticipants)
	}
	remote, err := p.checkGroups(p.Remote)
	if err != nil {
		return err
	}
	if participants+remote > MaxRunParticipants {
		return fmt.Errorf("the run has %d participants; the limit is %d", participants+remote, MaxRunParticipants)
	}
	for _, g := range p.Groups {
		for _, to := range append([]string{g.URL}, g.Others...) {
			if u, err := url.Parse(to); err != nil || u.Scheme != "ws" && u.Scheme != "wss" || u.Host == "" {
				return fmt.Errorf("region %s: invalid URL %q; use a URL such as ws://127.0.0.1:7880", g.Region, to)
			}
		}
	}
	if len(p.Regions) > maxRegions {
		return fmt.Errorf("the plan has %d regions; the limit is %d", len(p.Regions), maxRegions)
	}
	return nil
}

// checkGroups validates groups, fills in their defaults and returns the number of their participants.
func (p *Plan) checkGroups(groups []Group) (participants int, err error) {
	for i := range groups {
		g := &groups[i]
		g.Rooms, g.Room = max(g.Rooms, 1), cmp.Or(g.Room, "bench")
		participants += min(g.People, MaxRunParticipants+1) * min(g.Rooms, MaxRunParticipants+1)
		if g.People <= 0 || min(g.Cameras, g.Microphones, g.Screens) < 0 ||
			max(g.Cameras, g.Microphones, g.Screens) > g.People {
			return 0, fmt.Errorf("region %s: %d participants cannot publish %d cameras, %d microphones and "+
				"%d screens; each participant can publish at most one of each",
				g.Region, g.People, g.Cameras, g.Microphones, g.Screens)
		}
		if !slices.Contains(p.Regions, g.Region) {
			p.Regions = append(slices.Clone(p.Regions), g.Region)
		}
	}
	return participants, nil
}

// node returns the URL to use for a connection attempt. Attempts are numbered from 0.
func (g *Group) node(attempt int) string {
	if n := attempt % (1 + len(g.Others)); n > 0 {
		return g.Others[n-1]
	}
	return g.URL
}
