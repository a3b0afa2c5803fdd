package load

import (
	"fmt"
	"slices"
	"time"

	"maille/bench/load/access"
	"maille/bench/load/clip"
	"maille/bench/load/ledger"
	"maille/bench/load/script"
	"maille/bench/load/stamp"
	"maille/proto/livekit"
)

// shortRosterSize is the room size from which maille sends its built-in page only the participants that publish.
const shortRosterSize = 200

// room is one meeting of a run, with the participants of all processes.
type room struct {
	name     string
	start    time.Time     // of the script; set before anything else uses the room
	length   time.Duration // until the end of the measurement, or 0 if unknown
	script   *script.Script
	members  map[string]int // by identity
	speakers map[uint32]int // members by the ID of their microphone
	lines    []access.Line  // by member
	tracks   []trackIDs     // by member
	seats    []seat         // by member
	ledger   *ledger.Ledger // guarded by collector.mu
}

// trackIDs holds what a member stamps on its media.
type trackIDs struct{ microphone, camera, screen uint32 }

// seat is a member's place in the plan: its group, and its number in all rooms of that group.
type seat struct {
	group  *Group
	number int
}

// cast returns the groups of all processes, in an order that they all agree on.
func (p *Plan) cast() (all []*Group) {
	for _, groups := range [][]Group{p.Groups, p.Remote} {
		for i := range groups {
			all = append(all, &groups[i])
		}
	}
	slices.SortStableFunc(all, func(a, b *Group) int {
		return slices.Index(p.Regions, a.Region) - slices.Index(p.Regions, b.Region)
	})
	return all
}

// simulates reports whether a group belongs to this process.
func (p *Plan) simulates(g *Group) bool {
	return slices.ContainsFunc(p.Groups, func(own Group) bool { return own.Region == g.Region })
}

// roomName returns the name of a group's room, counted from 0.
func (g *Group) roomName(index int) string {
	if g.Rooms > 1 {
		return fmt.Sprintf("%s-%d", g.Room, index+1)
	}
	return g.Room
}

// rooms returns all rooms of a run. The participants of each group arrive at a constant rate, room after room.
func (p *Plan) rooms() (rooms []*room) {
	var names []string
	seats := make(map[string][]seat)
	for _, g := range p.cast() {
		for n := range g.People * g.Rooms {
			name := g.roomName(n / g.People)
			if seats[name] == nil {
				names = append(names, name)
			}
			seats[name] = append(seats[name], seat{g, n})
		}
	}
	later := len(slices.DeleteFunc(slices.Clone(p.Meetings), func(m Meeting) bool { return m.Start == 0 }))
	arrival := func(_ int, s seat) time.Duration {
		people := s.group.People
		if start := p.meeting(s.number / people).Start; start > 0 {
			return start + ArrivalSpread*time.Duration(s.number%people)/time.Duration(people)
		}
		return time.Duration(float64(p.Ramp-p.Settle) * float64(s.number) / float64(people*(s.group.Rooms-later)))
	}
	for i, name := range names {
		rooms = append(rooms, p.newRoom(name, i, seats[name], arrival, p.Ramp+p.Duration))
	}
	return rooms
}

// linger returns how long the participants stay after the measurement, so that what is in flight can arrive.
func (p *Plan) linger() time.Duration {
	switch {
	case p.RollCall:
		return ledger.TurnStartDeadline
	case p.Chat > 0:
		return ledger.ChatDeadline
	}
	return ledger.AudioDeadline
}

// newRoom writes the script of a room. length is 0 if it is unknown.
func (p *Plan) newRoom(
	name string, number int, seats []seat, arrival func(member int, s seat) time.Duration, length time.Duration,
) *room {
	r := &room{name: name, seats: seats, length: length, members: make(map[string]int), speakers: make(map[uint32]int)}
	spec := script.Spec{
		Seed: p.Seed, Number: uint64(number), Return: p.Return, Mute: p.Mute, Chat: p.Chat, Steady: p.Steady,
		Turn: p.Turn, End: p.meeting(number).End, RollCall: p.RollCall,
	}
	if p.RollCall {
		spec.FirstTurn = p.Ramp
	}
	if length > 0 {
		spec.Length = length + p.linger()
	}
	for i, s := range seats {
		m := p.member(s)
		r.lines = append(r.lines, access.Assign(p.Lines, number*len(seats)+i))
		m.Arrival, m.LineDelay = arrival(i, s), r.lines[i].RTT/2
		spec.Members, r.members[m.Identity] = append(spec.Members, m), i
		r.tracks = append(r.tracks, trackIDs{
			microphone: stamp.Track(m.Identity, int32(livekit.TrackSource_MICROPHONE)),
			camera:     stamp.Track(m.Identity, int32(livekit.TrackSource_CAMERA)),
			screen:     stamp.Track(m.Identity, int32(livekit.TrackSource_SCREEN_SHARE)),
		})
		r.speakers[r.tracks[i].microphone] = i
	}
	r.script = script.New(spec)
	// The meeting behind a link can be larger than the scenario, or a webinar.
	short := p.BuiltInPage && (len(seats) >= shortRosterSize || p.Link != "")
	r.ledger = ledger.New(r.script, ledger.Options{
		Layout: script.Layout(p.Layout), Heights: p.heights(), ShortRoster: short, BuiltInPage: p.BuiltInPage,
		Strangers: p.Link != "", FrameInterval: p.frameInterval(), WANDelay: p.WANDelay, End: spec.End,
	})
	return r
}

func (p *Plan) member(s seat) script.Member {
	g, n := s.group, s.number%s.group.People
	m := script.Member{
		Identity: fmt.Sprintf("%s-%d", g.Region, s.number), Region: slices.Index(p.Regions, g.Region),
		Camera: p.device(n, g.Cameras, g.MutedCameras), Microphone: p.device(n, g.Microphones, g.MutedMicrophones),
		Screen: n < g.Screens,
	}
	if p.RollCall && m.Microphone == script.On {
		m.Microphone = script.Late
	}
	publishes := m.Screen || m.Camera != script.None || m.Microphone != script.None
	m.Subscribes = p.Layout != "none" && (!p.Steady || !publishes)
	return m
}

// device returns the state of device n of a group's devices of one kind, in join order.
func (p *Plan) device(n, devices, muted int) script.Device {
	switch {
	case n >= devices:
		return script.None
	case p.MutedLast && n >= devices-muted, !p.MutedLast && n < muted:
		return script.Muted
	}
	return script.On
}

// heights returns the frame heights of a camera's layers, lowest first.
func (p *Plan) heights() (out []int) {
	for _, size := range p.frameSizes() {
		out = append(out, size[1])
	}
	if p.NoSimulcast && !clip.Layered(p.Codec) {
		return out[len(out)-1:]
	}
	return out
}

// trackOf returns what a video is stamped with.
func (r *room) trackOf(v script.Video) uint32 {
	if v.Screen {
		return r.tracks[v.Member].screen
	}
	return r.tracks[v.Member].camera
}
