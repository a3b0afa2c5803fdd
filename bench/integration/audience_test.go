package integration

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	sdk "maille/bench/robustness/browser"
	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

var audienceSize = flag.Int("audience", fasttest.IfFull(200, 0),
	"viewers in TestAudienceAtScale, which compares them with a tenth")

// spectator is a member of a webinar's audience. It connects its media, but nobody publishes any.
type spectator struct {
	*sdk.Page
	received atomic.Int64 // bytes of signalling
	applause atomic.Int64

	mu          sync.Mutex // guards the fields below
	node, entry string
	interrupted bool
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

// watch opens the page of viewer i, whose first attempt enters through names[i], and each further one through the next.
func (c *Cluster) watch(i int, names []string) *spectator {
	v, name := new(spectator), fmt.Sprint("viewer-", i)
	region, claims := c.Nodes[names[i%len(names)]].Region, defaultClaims(name, "webinar")
	claims.Video.CanPublish, claims.Attributes = new(false),
		map[string]string{livekit.WebinarAttribute: livekit.Audience}
	host, attempt := c.newHost(region), i
	v.Page = sdk.Open(sdk.Config{
		Name: name, Identity: name, Room: "webinar", Region: region, Token: c.Token(claims),
		ListenPacket: host.ListenPacket, Rand: rand.New(rand.NewPCG(1, uint64(i))),
		Now: func() history.Time { return 0 },
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			v.mu.Lock()
			entry := names[attempt%len(names)]
			v.entry, attempt = entry, attempt+1
			v.mu.Unlock()
			conn, err := host.DialContext(ctx, network, "node-"+entry+":7880")
			if err != nil {
				return nil, err
			}
			return countedConn{conn, &v.received}, nil
		},
		Record: v.record,
	})
	return v
}

func (v *spectator) record(e history.Event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch e.Kind {
	case history.Joined, history.Resumed:
		v.node = e.Node
	case history.Interrupted:
		v.interrupted = true
	case history.Received:
		var totals struct{ Data map[string]int64 }
		if json.Unmarshal([]byte(e.ID), &totals) == nil {
			v.applause.Add(totals.Data["clapping-hands"])
		}
	}
}

// playWebinar lets viewers arrive, a fifth of them applaud within 5 s, and a node die. It returns the signalling bytes
// per viewer.
func playWebinar(t *testing.T, viewers, nodes int, arrival time.Duration) (bytesEach float64) {
	synctest.Test(t, func(t *testing.T) {
		var names []string
		for i := range nodes {
			names = append(names, fmt.Sprint("site", i))
		}
		c := Start(t, 7604, 5*time.Millisecond, names...)
		c.Net.Resolution(5 * time.Millisecond)
		all := make([]*spectator, viewers)
		for i := range all {
			all[i] = c.watch(i, names)
			time.Sleep(arrival / time.Duration(viewers))
		}
		time.Sleep(3 * time.Second)
		for i := range viewers / 5 {
			all[5*i+i/nodes%5].Send(`{"type":"reactionReceived","data":{"emoji":"clapping-hands"}}`)
			time.Sleep(5 * time.Second / time.Duration(viewers/5))
		}
		time.Sleep(2 * time.Second)

		victim, affected := names[1], make([]bool, viewers)
		for i, v := range all {
			v.mu.Lock()
			affected[i] = v.node == victim || v.entry == victim
			v.mu.Unlock()
		}
		c.Kill(victim)
		time.Sleep(10 * time.Second)
		wrong := make(map[string]int)
		for i, v := range all {
			view, _ := v.View()
			v.mu.Lock()
			for problem, has := range map[string]bool{
				"not connected": view.Error != "", "list others": len(view.Participants) != 1,
				"were interrupted by another node's death": v.interrupted && !affected[i],
				"missed applause":                          v.applause.Load() != int64(viewers/5),
			} {
				if has {
					wrong[problem]++
				}
			}
			v.mu.Unlock()
			bytesEach += float64(v.received.Load()) / float64(viewers)
		}
		if len(wrong) > 0 {
			t.Errorf("of %d viewers: %v", viewers, wrong)
		}
		t.Logf("%d viewers on %d nodes: %.0f bytes of signalling each", viewers, nodes, bytesEach)
		for _, v := range all {
			v.Vanish()
		}
		for _, v := range all {
			v.Wait()
		}
	})
	return bytesEach
}

func TestAudienceCostsEachViewerTheSame(t *testing.T) {
	if few, many := playWebinar(t, 15, 3, 3*time.Second), playWebinar(t, 90, 3, 3*time.Second); many > 1.2*few {
		t.Errorf("%.0f bytes each among 90, and %.0f among 15", many, few)
	}
}

func TestAudienceAtScale(t *testing.T) {
	if *audienceSize == 0 {
		t.Skip("set -audience or FULL_TESTS=1")
	}
	// A viewer and its share of the nodes keep about 0.5 MB alive, which exceeds the limit of package fasttest.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	few, many := playWebinar(t, *audienceSize/10, 10, 2*time.Minute), playWebinar(t, *audienceSize, 10, 2*time.Minute)
	if many > 1.5*few {
		t.Errorf("%.0f bytes each, and %.0f among a tenth", many, few)
	}
}
