// Package load simulates hundreds of meeting participants in one process, using the LiveKit protocol, and measures the
// media that they receive.
package load

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"maille/bench/load/clip"
)

// Plan describes the work of one load generator process. It is sent to the process as JSON.
type Plan struct {
	Seed uint64 `json:"seed"`
	// Key signs the access tokens. A token is valid for one identity, so each participant needs its own.
	Key Key `json:"key"`
	// Regions lists all regions of the run, in the same order in every process. It defaults to the regions of Groups.
	Regions []string `json:"regions"`
	Groups  []Group  `json:"groups"`
	// Prefix is prepended to each identity. Processes that simulate participants in the same region need different
	// prefixes.
	Prefix string `json:"prefix"`
	// Participants join gradually during Ramp, except in its final Settle period. The measurement starts after Ramp and
	// lasts for Duration.
	Ramp     time.Duration `json:"ramp"`
	Settle   time.Duration `json:"settle"`
	Duration time.Duration `json:"duration"`
	// Layout is the video layout of each participant: speaker, 3x3, 4x4, 5x5, all (every video at full size) or none
	// (no subscriptions).
	Layout string `json:"layout"`
	Codec  string `json:"codec"` // vp8, vp9 or h264
	// FrameRate is the frame rate of cameras and screen shares. The default and maximum is 30 fps. At lower rates, VP8
	// and H264 keep their bitrate. The VP9 recording plays more slowly, so its bitrate falls in proportion.
	FrameRate int `json:"frame_rate"`
	// Talk is the fraction of time during which one of this process's participants is speaking in each room. The
	// default and maximum is 1. The participants of a process take turns, so three processes with a Talk of 0.33
	// produce as much speech as one process with a Talk of 1.
	Talk float64 `json:"talk"`
	// NoSimulcast makes cameras send a single encoding. VP9 always sends its layers in one stream.
	NoSimulcast bool `json:"no_simulcast"`
	// Steady produces a constant load, for comparing the resource usage of servers on identical traffic. All
	// microphones send speech continuously, without the audio levels that servers use to select speakers, and
	// publishers subscribe to nothing.
	//
	// Each camera and microphone sends within 1 ms of its own schedule, as independent clients do. By default they all
	// send together every 10 ms, which uses less CPU both here and on the servers. UDP GRO is also disabled, so the
	// cost of splitting a server's UDP_SEGMENT batches is charged to the server, as with a NIC that has no segmentation
	// offload.
	Steady bool `json:"steady"`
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
}

// Key is an API key and secret for the servers under test.
type Key struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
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
	maxRegions      = 255    // a stamp stores the region in one byte
)

// The valid range of Plan.FrameRate. Below the minimum, receivers would mistake the interval between frames for a
// freeze and request keyframes.
const MinFrameRate, MaxFrameRate = 15, 30

func (p *Plan) frameInterval() time.Duration { return time.Second / time.Duration(p.FrameRate) }

// startsMuted reports whether track n of a room's tracks of one kind, in join order, is one of the muted ones.
func (p *Plan) startsMuted(n, tracks, muted int) bool {
	if p.MutedLast {
		return n >= tracks-muted
	}
	return n < muted
}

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
	p.Talk = cmp.Or(p.Talk, 1)
	if !(p.Talk > 0 && p.Talk <= 1) {
		return fmt.Errorf("invalid talk fraction %g; it must be greater than 0 and at most 1", p.Talk)
	}
	if p.FrameRate = cmp.Or(p.FrameRate, MaxFrameRate); p.FrameRate < MinFrameRate || p.FrameRate > MaxFrameRate {
		return fmt.Errorf("invalid frame rate %d; it must be between %d and %d", p.FrameRate, MinFrameRate, MaxFrameRate)
	}
	if err := checkLayout(p.Layout); err != nil {
		return err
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
	participants := 0
	p.Groups = slices.Clone(p.Groups)
	for i := range p.Groups {
		g := &p.Groups[i]
		g.Rooms, g.Room = max(g.Rooms, 1), cmp.Or(g.Room, "bench")
		participants += g.People * g.Rooms
		if g.People <= 0 || g.Cameras < 0 || g.Microphones < 0 || g.Screens < 0 || max(g.Cameras, g.Microphones, g.Screens) > g.People {
			return fmt.Errorf("region %s: %d participants cannot publish %d cameras, %d microphones and %d screens; each participant can publish at most one of each",
				g.Region, g.People, g.Cameras, g.Microphones, g.Screens)
		}
		for _, to := range append([]string{g.URL}, g.Others...) {
			if u, err := url.Parse(to); err != nil || u.Scheme != "ws" && u.Scheme != "wss" || u.Host == "" {
				return fmt.Errorf("region %s: invalid URL %q; use a URL such as ws://127.0.0.1:7880", g.Region, to)
			}
		}
		if !slices.Contains(p.Regions, g.Region) {
			p.Regions = append(slices.Clone(p.Regions), g.Region)
		}
	}
	if participants == 0 || participants > MaxParticipants {
		return fmt.Errorf("the plan has %d participants; one process can simulate 1 to %d", participants, MaxParticipants)
	}
	if len(p.Regions) > maxRegions {
		return fmt.Errorf("the plan has %d regions; the limit is %d", len(p.Regions), maxRegions)
	}
	return nil
}

// node returns the URL to use for a connection attempt. Attempts are numbered from 0.
func (g *Group) node(attempt int) string {
	if n := attempt % (1 + len(g.Others)); n > 0 {
		return g.Others[n-1]
	}
	return g.URL
}
