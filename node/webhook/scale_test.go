package webhook

import (
	"flag"
	"fmt"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var fullScale = flag.Bool("webhook.full", false, "run TestOutageAtScale at full size, which takes 8 minutes and 2 GB of memory")

func TestMessagesPerEventAreConstant(t *testing.T) {
	for _, nodes := range []int{3, 30} {
		inCluster(t, func(t *testing.T, w *testCluster) {
			b := w.backend("meet", nil)
			rank, last := w.startRanked("standup", nodes, b.url), 0
			before := w.Messages(channelName)
			w.emit(&last, rank...)
			b.expect(nodes)
			// Each event takes four messages: offer, stored, done and forgotten.
			if got := w.Messages(channelName) - before; got != 4*nodes || w.Commits() > 0 {
				t.Errorf("%d messages and %d commits for %d events on as many nodes", got, w.Commits(), nodes)
			}
		})
	}
}

// All nodes produce events for all rooms while the backend is down and the nodes restart or crash one after another.
// Every event arrives exactly once, and each room's events arrive in order.
func TestOutageAtScale(t *testing.T) {
	nodes, rooms, perSecond, outage := 5, 400, 20, 60
	if *fullScale {
		nodes, rooms, perSecond, outage = 30, 3000, 800, 600
	} else if testing.Short() {
		t.Skip("takes seconds")
	}
	inCluster(t, func(t *testing.T, w *testCluster) {
		var up atomic.Bool
		b := w.backend("meet", func(string, string) int {
			time.Sleep(20 * time.Millisecond)
			if up.Load() {
				return http.StatusOK
			}
			return http.StatusServiceUnavailable
		})
		names := w.startRanked("", nodes, b.url)
		before, produced, away := w.Messages(channelName), 0, ""
		for second := range outage + 20 {
			switch {
			case second == outage:
				var m runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&m)
				copies, most := 0, 0
				for _, n := range w.nodes {
					n.update(func(time.Time) { copies, most = copies+n.outbox.held.events, max(most, n.outbox.held.events) })
				}
				t.Logf("end of the outage: %d events, %d copies, at most %d on a node, %d MiB of heap, %d requests",
					produced, copies, most, m.HeapAlloc>>20, b.requests())
				up.Store(true)
			case second%20 == 5 && second < outage:
				if away = names[second/20%nodes]; second%40 == 5 {
					w.stop(away)
				} else {
					w.crash(away)
				}
			case second%20 == 19 && away != "":
				w.launch(away, b.url)
				away = ""
			}
			for i := range perSecond {
				name := names[(produced+produced/rooms)%nodes]
				if name == away {
					name = names[(produced+produced/rooms+1)%nodes]
				}
				w.nodes[name].event(event(fmt.Sprint(produced%rooms), fmt.Sprint(produced)))
				if produced++; i == perSecond/2 {
					time.Sleep(time.Second / 2)
				}
			}
			time.Sleep(time.Second / 2)
		}
		waited := 20
		for ; w.holders() > 0 && waited < 600; waited++ {
			time.Sleep(time.Second)
		}
		got, next, wrong := b.events(), make([]int, rooms), 0
		for _, e := range got {
			_, id, _ := strings.Cut(e, " ")
			n, _ := strconv.Atoi(id)
			if n/rooms != next[n%rooms] {
				wrong++
			}
			next[n%rooms] = n/rooms + 1
		}
		if len(got) != produced || wrong > 0 {
			t.Errorf("%d of %d events arrived, %d of them out of order", len(got), produced, wrong)
		}
		t.Logf("%d events arrived within %d s of the recovery, with %.2f messages each", len(got), waited, float64(w.Messages(channelName)-before)/float64(produced))
		time.Sleep(time.Second)
		w.expectEmpty()
	})
}
