package sizing

import (
	"math"
	"math/bits"
	"slices"

	"maille/bench/load/clip"
	"maille/bench/load/script"
	"maille/placement/policy"
)

// Bitrates count RTP packets, as the load tests do.
const (
	frameRate = 30
	// packetOverhead is the size of the RTP header, its extensions and the payload descriptor, in bits.
	packetOverhead = 8 * 30
	// audioBitrate is that of one speaker: Opus at 32 kbit/s in packets of 20 ms. The others send almost nothing (DTX).
	audioBitrate = 32_000 + 50*packetOverhead
	// speakerSamples is the number of participants of a large meeting who take a turn in the speaker's tile.
	speakerSamples = 12
	// lingerSeconds is how long a layer keeps flowing to a node after its last viewer: demandLinger in relay/track.
	lingerSeconds = 1.5
)

// layers is a set of a camera's layers, with the lowest in bit 0.
type layers uint8

// media holds what participants send and display.
type media struct {
	bitrates       [1 << len(clip.Bitrates)]float64 // by set of layers
	tiles          []layers                         // the layer of each tile, in display order
	followsSpeaker bool
	cameraShare    float64
	lingerShare    float64 // the part of a speaking turn in which the previous turn's layers still flow
}

func newMedia(layout script.Layout, bitrates [len(clip.Bitrates)]int) *media {
	m := &media{followsSpeaker: layout == "speaker"}
	for set := range m.bitrates {
		for layer, bitrate := range bitrates {
			if set>>layer&1 == 1 {
				packets := frameRate * math.Ceil(float64(bitrate)/8/frameRate/clip.MaxPayload)
				m.bitrates[set] += float64(bitrate) + packets*packetOverhead
			}
		}
	}
	for i := 0; layout != "" && layout.Size(i, i+1, 0) != (script.Size{}); i++ {
		m.tiles = append(m.tiles, 1<<layerFor(layout.Size(i, i+1, 0)))
	}
	return m
}

func (a *Assumptions) media() *media {
	bitrates := clip.Bitrates
	if a.Bitrates == "page" {
		bitrates = clip.PageBitrates
	}
	m := newMedia(script.Layout(a.Layout), bitrates)
	m.cameraShare, m.lingerShare = a.CamerasPercent/100, lingerSeconds/a.TurnSeconds
	return m
}

// layerFor returns the lowest layer that fills a tile, or else the highest.
func layerFor(tile script.Size) (layer int) {
	for layer < len(clip.Sizes)-1 && !tile.FilledBy(clip.Sizes[layer][1]) {
		layer++
	}
	return layer
}

// published returns what a camera sends. It pauses only the layers above the highest that has viewers (dynacast).
func (m *media) published(watched layers) float64 {
	return m.bitrates[1<<bits.Len8(uint8(watched))-1]
}

// usage is what meetings take from one node. Bitrates are in bit/s.
type usage struct {
	participants           int
	toClients, fromClients float64
	toNodes, fromNodes     float64
	jobCores               float64 // for recordings and subtitles
}

func (u usage) in() float64  { return u.fromClients + u.fromNodes }
func (u usage) out() float64 { return u.toClients + u.toNodes }

// add adds o to u, or subtracts it if sign is -1.
func (u *usage) add(o usage, sign int) {
	s := float64(sign)
	u.participants += sign * o.participants
	u.toClients, u.fromClients = u.toClients+s*o.toClients, u.fromClients+s*o.fromClients
	u.toNodes, u.fromNodes = u.toNodes+s*o.toNodes, u.fromNodes+s*o.fromNodes
	u.jobCores += s * o.jobCores
}

// site is one node's part of a meeting.
type site struct {
	usage
	node    int
	gateway int       // the site that receives other regions' tracks for this site's region
	relayed []float64 // bit/s to each site
}

// traffic returns the sites of a meeting in the order of their nodes, with their mean traffic over time.
func (c *cluster) traffic(m *meeting) []site {
	sites, seats := c.sitesOf(m)
	wanted := make([]layers, len(sites))
	for i, s := range sites { // everyone speaks for an equal share of the time
		share := float64(s.participants) / float64(len(seats))
		sites[i].fromClients += share * audioBitrate
		sites[i].toClients += float64(s.participants) * audioBitrate * float64(len(seats)-1) / float64(len(seats))
		for j := range wanted {
			wanted[j] = 1
		}
		relay(sites, i, wanted, func(layers) float64 { return share * audioBitrate })
	}

	c.media.addVideo(sites, seats[:ceil(c.media.cameraShare*float64(len(seats)))])
	return sites
}

// sitesOf returns the sites of a meeting without their traffic, and the site of each participant that has a node.
func (c *cluster) sitesOf(m *meeting) (sites []site, seats []int) {
	nodes := m.nodes()
	sites, seats = make([]site, len(nodes)), make([]int, 0, len(m.at))
	for i, node := range m.at {
		if s, ok := slices.BinarySearch(nodes, node); ok {
			seats = append(seats, s)
			sites[s].participants++
			sites[s].jobCores += c.regions[m.from[i]].jobCores
		}
	}
	for i, node := range nodes {
		var neighbours []string
		for _, other := range nodes {
			if c.nodes[other].region == c.nodes[node].region {
				neighbours = append(neighbours, c.nodes[other].name)
			}
		}
		sites[i].node, sites[i].relayed = node, make([]float64, len(nodes))
		sites[i].gateway = slices.Index(nodes, c.index[policy.Gateways(c.view, neighbours)[0]])
	}
	return sites, seats
}

// addVideo adds the video of a meeting, given the site of each camera in display order.
func (m *media) addVideo(sites []site, cameras []int) {
	turns := make([][]shown, min(len(cameras), 1))
	if m.followsSpeaker {
		turns = make([][]shown, min(len(cameras), speakerSamples))
	}
	share := 1 / float64(len(turns))
	for turn := range turns {
		turns[turn] = m.display(sites, cameras, turn*len(cameras)/len(turns), share)
	}
	wanted := make([]layers, len(sites))
	send := func(camera int, share float64, now, before []layers) {
		var watched layers
		clear(wanted)
		for _, sets := range [...][]layers{now, before} {
			for i, l := range sets {
				wanted[i], watched = wanted[i]|l, watched|l
			}
		}
		sites[cameras[camera]].fromClients += share * m.published(watched)
		relay(sites, cameras[camera], wanted, func(l layers) float64 { return share * m.bitrates[l] })
	}
	for turn, now := range turns {
		before := turns[(turn+len(turns)-1)%len(turns)]
		for _, v := range now {
			if earlier := wantedOf(before, v.camera); earlier == nil || slices.Equal(earlier, v.wanted) {
				send(v.camera, share, v.wanted, nil)
			} else {
				send(v.camera, share*m.lingerShare, v.wanted, earlier)
				send(v.camera, share*(1-m.lingerShare), v.wanted, nil)
			}
		}
		for _, v := range before {
			if wantedOf(now, v.camera) == nil {
				send(v.camera, share*m.lingerShare, nil, v.wanted)
			}
		}
	}
}

// shown is a camera on display, with the layers that the viewers at each site want.
type shown struct {
	camera int
	wanted []layers
}

func wantedOf(videos []shown, camera int) []layers {
	if i := slices.IndexFunc(videos, func(v shown) bool { return v.camera == camera }); i >= 0 {
		return videos[i].wanted
	}
	return nil
}

// display returns the cameras on display while one of them comes first. It adds what the viewers receive during that share
// of the time.
func (m *media) display(sites []site, cameras []int, first int, share float64) []shown {
	videos := make([]shown, min(len(cameras), len(m.tiles)+1)) // one more, for those who skip their own camera
	wanted := make([]layers, len(videos)*len(sites))
	ahead := make([]int, len(sites)) // viewers whose own camera is earlier, so that they display this one a tile earlier
	for position := range videos {
		v := shown{position, wanted[position*len(sites):][:len(sites)]}
		if position == 0 {
			v.camera = first
		} else if position <= first {
			v.camera--
		}
		for i := range sites {
			behind := sites[i].participants - ahead[i]
			if i == cameras[v.camera] {
				behind--
			}
			for offset, viewers := range [...]int{behind, ahead[i]} {
				if tile := position - offset; viewers > 0 && tile < len(m.tiles) {
					v.wanted[i] |= m.tiles[tile]
					sites[i].toClients += share * float64(viewers) * m.bitrates[m.tiles[tile]]
				}
			}
		}
		ahead[cameras[v.camera]]++
		videos[position] = v
	}
	return videos
}

// relay adds the hops of one track to the sites that want it. Each layer enters a region once, through its gateway. It
// overwrites wanted.
func relay(sites []site, origin int, wanted []layers, bitrate func(layers) float64) {
	home := sites[origin].gateway
	for i, s := range sites {
		if s.gateway != home {
			wanted[s.gateway] |= wanted[i]
		}
	}
	for to, s := range sites {
		if to == origin || wanted[to] == 0 {
			continue
		}
		from := s.gateway
		if from == home || from == to {
			from = origin
		}
		rate := bitrate(wanted[to])
		sites[from].relayed[to] += rate
		sites[from].toNodes += rate
		sites[to].fromNodes += rate
	}
}
