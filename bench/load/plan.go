// Package load plays participants of meetings over the LiveKit protocol, hundreds in one process, and measures
// what reaches them.
package load

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"
)

// Plan is what one generator process does. It travels as JSON.
type Plan struct {
	Seed uint64 `json:"seed"`
	// Key makes the tokens. A token is valid for one identity, so each participant needs its own.
	Key Key `json:"key"`
	// Regions names all regions of the run, in the same order in each process. Empty means those
	// of Groups.
	Regions []string `json:"regions"`
	Groups  []Group  `json:"groups"`
	// Prefix begins each identity. Processes that have people of the same region need different ones.
	Prefix string `json:"prefix"`
	// The joins are spread over Ramp, except for its last part, Settle. After it, everything is measured for Duration.
	Ramp     time.Duration `json:"ramp"`
	Settle   time.Duration `json:"settle"`
	Duration time.Duration `json:"duration"`
	// Layout is what people see: speaker, 3x3, 4x4, 5x5, all, which is every video in full size, or none, which subscribes to no track.
	Layout string `json:"layout"`
	Codec  string `json:"codec"` // vp8, vp9 or h264
	// FrameRate is that of cameras and screens, up to 30 frames a second, which is the default. VP8 and H264 keep their bitrate.
	// The VP9 recording plays slower, so its bitrate falls in proportion.
	FrameRate int `json:"frame_rate"`
	// Talk is the part of the time in which somebody of this process speaks in each room, up to 1, which is the
	// default. People of one process take turns; with three processes, 0.33 makes them speak as much as one.
	Talk float64 `json:"talk"`
	// NoSimulcast makes cameras send one encoding. VP9 always has its layers in one stream.
	NoSimulcast bool `json:"no_simulcast"`
	// Steady is for comparing what servers need for the same packets: all microphones send speech all the time, without the
	// levels by which servers choose whom to forward, and people who publish receive nothing. Each camera and microphone
	// sends within a millisecond of its time, as those of independent people do, and not together with others every 10 ms,
	// which takes less processor time here and on the servers. The kernel splits what a server sends with one system call
	// (UDP_SEGMENT) in the time of the server, as for a network card that cannot.
	Steady bool `json:"steady"`
	// Chromium makes every participant signal like livekit-client in Chromium: one peer connection, offers with Chromium's
	// codec lists in each m-line, and WebSocket compression. Otherwise every other one has two peer connections, and offers
	// list four codecs.
	Chromium bool `json:"chromium"`
	// Return is how often somebody leaves and comes back, 0 for never. Page is how often each person turns the
	// page of a layout, Mute how often somebody mutes or unmutes, Chat how often somebody writes.
	Return time.Duration `json:"return"`
	Page   time.Duration `json:"page"`
	Mute   time.Duration `json:"mute"`
	Chat   time.Duration `json:"chat"`
}

// Key is an API key of the servers.
type Key struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
}

// Group is people of one region.
type Group struct {
	Region string `json:"region"`
	URL    string `json:"url"` // ws://host:port
	// Others are tried in turn when URL does not answer, as a load balancer would.
	Others []string `json:"others"`
	Room   string   `json:"room"`
	// With more than one room, their names are Room-1, Room-2 and so on, each with the following people.
	Rooms       int `json:"rooms"`
	People      int `json:"people"`
	Cameras     int `json:"cameras"`     // how many of them have one
	Microphones int `json:"microphones"` // how many of them have one
	Screens     int `json:"screens"`     // how many of them share one
	// The first ones of the cameras and microphones are published muted. Such a microphone is unmuted for its turns of speech.
	MutedCameras     int `json:"muted_cameras"`
	MutedMicrophones int `json:"muted_microphones"`
}

// limits of a plan
const (
	maxPeople  = 10_000 // each has some 200 kB in this process, and two sockets
	maxRegions = 255    // they have one byte in a stamp
)

// The range of Plan.FrameRate. Below it, receivers would request keyframes between frames.
const MinFrameRate, MaxFrameRate = 15, 30

func (p *Plan) frameInterval() time.Duration { return time.Second / time.Duration(p.FrameRate) }

// check finds mistakes, and fills in what is empty.
func (p *Plan) check() error {
	p.Layout, p.Codec = cmp.Or(p.Layout, "speaker"), cmp.Or(p.Codec, "vp8")
	p.Talk = cmp.Or(p.Talk, 1)
	if !(p.Talk > 0 && p.Talk <= 1) {
		return fmt.Errorf("people talk for %g of the time; it has to be above 0 and up to 1", p.Talk)
	}
	if p.FrameRate = cmp.Or(p.FrameRate, MaxFrameRate); p.FrameRate < MinFrameRate || p.FrameRate > MaxFrameRate {
		return fmt.Errorf("a frame rate of %d; it has to be %d to %d", p.FrameRate, MinFrameRate, MaxFrameRate)
	}
	if err := checkLayout(p.Layout); err != nil {
		return err
	}
	if mimes[p.Codec] == "" {
		return fmt.Errorf("codec %q; there are vp8, vp9, h264", p.Codec)
	}
	if p.Key.ID == "" || p.Key.Secret == "" {
		return errors.New("no API key and secret; the servers' configuration has them under keys")
	}
	if p.Duration <= 0 || p.Ramp < 0 {
		return fmt.Errorf("a duration of %s after a ramp of %s; name a time such as 30s", p.Duration, p.Ramp)
	}
	people := 0
	p.Groups = slices.Clone(p.Groups)
	for i := range p.Groups {
		g := &p.Groups[i]
		g.Rooms, g.Room = max(g.Rooms, 1), cmp.Or(g.Room, "bench")
		people += g.People * g.Rooms
		if g.People <= 0 || g.Cameras < 0 || g.Microphones < 0 || g.Screens < 0 || max(g.Cameras, g.Microphones, g.Screens) > g.People {
			return fmt.Errorf("region %s: %d people with %d cameras, %d microphones and %d screens; each person can have one of each",
				g.Region, g.People, g.Cameras, g.Microphones, g.Screens)
		}
		for _, to := range append([]string{g.URL}, g.Others...) {
			if u, err := url.Parse(to); err != nil || u.Scheme != "ws" && u.Scheme != "wss" || u.Host == "" {
				return fmt.Errorf("region %s: URL %q; it has to be like ws://127.0.0.1:7880", g.Region, to)
			}
		}
		if !slices.Contains(p.Regions, g.Region) {
			p.Regions = append(slices.Clone(p.Regions), g.Region)
		}
	}
	if people == 0 || people > maxPeople {
		return fmt.Errorf("%d people; one process plays 1 to %d", people, maxPeople)
	}
	if len(p.Regions) > maxRegions {
		return fmt.Errorf("%d regions; there can be %d", len(p.Regions), maxRegions)
	}
	return nil
}

// node returns the URL for an attempt to connect, counted from 0.
func (g *Group) node(attempt int) string {
	if n := attempt % (1 + len(g.Others)); n > 0 {
		return g.Others[n-1]
	}
	return g.URL
}
