package webhook

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// emit makes the named nodes produce the next events of room standup, 100 ms apart. last points to the number of the
// most recent event.
func (w *testCluster) emit(last *int, names ...string) {
	for _, name := range names {
		if n := w.nodes[name]; n.Service != nil {
			*last++
			n.event(event("standup", fmt.Sprint("EV_", *last)))
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// When the sender fails, the second-ranked node delivers its pending events.
func TestAnotherNodeTakesOver(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b, up := w.downBackend()
		rank, last := w.startRanked("standup", 3, b.url), 0
		w.emit(&last, rank[0], rank[0])
		if got := w.holders(); got != 2 {
			t.Errorf("%d nodes hold the events", got)
		}
		w.crash(rank[0])
		up.Store(true)
		time.Sleep(vanishHold - time.Millisecond)
		b.expect(0)
		time.Sleep(time.Second)
		b.expect(2)
		if second := w.nodes[rank[1]].host.IP().String(); !slices.Equal(b.senders(), []string{second, second}) {
			t.Errorf("from %q, want %s", b.senders(), second)
		}
		// The failed node still has these events on disk. It learns that they were delivered, even from nodes that have
		// restarted since.
		for _, name := range rank[1:] {
			w.stop(name)
			w.start(name, b.url)
		}
		w.start(rank[0], b.url)
		time.Sleep(time.Minute)
		b.expect(2)
		w.expectEmpty()
	})
}

// Nodes stop during a backend outage and restart before, at or after the end of the outage. All nodes keep producing
// events.
func TestRestartsDuringOutage(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for who, ranks := range map[string][]int{"sender": {0}, "second": {1}, "producer": {3}, "sender and producer": {0, 3}, "all": {0, 1, 2, 3}} {
		for how, halt := range map[string]func(*testCluster, string){"stop": (*testCluster).stop, "crash": (*testCluster).crash} {
			for _, when := range []string{"before", "at", "after"} {
				t.Run(who+" "+how+" "+when, func(t *testing.T) {
					inCluster(t, func(t *testing.T, w *testCluster) {
						b, up := w.downBackend()
						rank, last := w.startRanked("standup", 4, b.url), 0
						w.emit(&last, rank[3], rank[0], rank[2], rank[3], rank[1])
						for _, i := range ranks {
							halt(w, rank[i])
							w.emit(&last, rank...)
							time.Sleep(time.Second) // allow time for the second copy to be made
						}
						if when == "after" {
							up.Store(true)
							time.Sleep(2 * time.Minute)
							if len(ranks) < len(rank) {
								b.expect(last)
							}
						}
						for _, i := range ranks {
							w.launch(rank[i], b.url)
						}
						up.Store(when != "before")
						w.emit(&last, rank...)
						time.Sleep(20 * time.Second)
						up.Store(true)
						w.emit(&last, rank...)
						time.Sleep(2 * time.Minute)
						b.expect(last)
						w.expectEmpty()
					})
				})
			}
		}
	}
}

// A rolling restart under load causes no duplicates, even though requests are always in flight.
func TestCleanRestartsCauseNoDuplicates(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", func(string, string) int {
			time.Sleep(700 * time.Millisecond)
			return http.StatusOK
		})
		rank, last := w.startRanked("standup", 3, b.url), 0
		for _, name := range rank {
			for range 5 {
				w.emit(&last, rank...)
			}
			w.stop(name)
			time.Sleep(vanishHold + time.Second)
			w.launch(name, b.url)
		}
		time.Sleep(time.Minute)
		b.expect(last)
		w.expectEmpty()
	})
}

// A node that becomes the sender waits for the response to its predecessor's request.
func TestHandoverWaitsForAttemptInFlight(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", func(string, string) int {
			time.Sleep(5 * time.Second)
			return http.StatusOK
		})
		rank, last := w.startRanked("standup", 3, b.url), 0
		w.stop(rank[0])
		time.Sleep(vanishHold)
		w.emit(&last, rank[2], rank[1])
		w.launch(rank[0], b.url)
		time.Sleep(time.Minute)
		b.expect(last)
	})
}

// An event survives even if both of its original holders fail, one after the other.
func TestLostCopyIsReplaced(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b, up := w.downBackend()
		rank, last := w.startRanked("standup", 4, b.url), 0
		w.emit(&last, rank[3])
		w.crash(rank[3])
		time.Sleep(time.Second)
		w.crash(rank[0])
		up.Store(true)
		time.Sleep(time.Minute)
		b.expect(1)
		time.Sleep(Lifetime + sweepInterval)
		o := w.nodes[rank[1]].outbox
		if w.crash(rank[1]); len(o.markers) > 0 {
			t.Errorf("markers for nodes that never return do not expire: %v", o.markers)
		}
	})
}

// A node that was partitioned does not resend events that another node delivered in the meantime, and loses no events.
func TestNodeComesBack(t *testing.T) {
	for i := range 3 {
		inCluster(t, func(t *testing.T, w *testCluster) {
			rank, last := w.startRanked("standup", 3, "http://meet:80/hook"), 0
			w.emit(&last, rank[i])
			w.isolate(rank[i])
			w.net.Cut(rank[i], "meet")
			w.emit(&last, rank[i])
			b := w.backend("meet", nil)
			time.Sleep(2 * time.Minute)
			b.expect(1)
			w.rejoin(rank[i])
			w.net.Heal(rank[i], "meet")
			time.Sleep(2 * time.Minute)
			b.expect(2)
			w.expectEmpty()
		})
	}
}

// During a partition, both sides deliver the events that they hold, even without a quorum.
func TestPartition(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		w.SetQuorum(false)
		b, up := w.downBackend()
		rank, last := w.startRanked("standup", 3, b.url), 0
		w.emit(&last, rank[0])
		w.isolate(rank[0])
		w.emit(&last, rank[0], rank[2])
		up.Store(true)
		time.Sleep(time.Minute)
		w.rejoin(rank[0])
		time.Sleep(time.Minute)
		if got := b.events(); !slices.Equal(got, []string{"standup EV_1", "standup EV_2", "standup EV_1", "standup EV_3"}) {
			t.Errorf("%q", got)
		}
		w.expectEmpty()
	})
}

func TestDeliveryNeedsNoQuorum(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		w.SetQuorum(false)
		b := w.backend("meet", nil)
		rank, last := w.startRanked("standup", 3, b.url), 0
		w.emit(&last, rank...)
		b.expect(3)
	})
}

// Events are delivered only once even if two nodes have no link to each other and each considers itself the sender.
func TestBrokenLinkCausesNoDuplicates(t *testing.T) {
	for _, other := range []int{1, 2} {
		inCluster(t, func(t *testing.T, w *testCluster) {
			b := w.backend("meet", nil)
			rank, last := w.startRanked("standup", 3, b.url), 0
			w.Cut(rank[0], rank[other])
			time.Sleep(vanishHold)
			w.emit(&last, slices.Repeat(rank, 3)...)
			b.expect(last)
			time.Sleep(time.Minute)
			w.Heal(rank[0], rank[other])
			time.Sleep(time.Minute)
			b.expect(last)
			w.expectEmpty()
		})
	}
}

// The sender cannot reach a target that the producer can reach, and later the other way round.
func TestAttemptsGoThroughTheProducer(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", nil)
		rank, last := w.startRanked("standup", 3, b.url), 0
		w.net.Cut(rank[0], "meet")
		w.net.Cut(rank[1], "meet")
		w.emit(&last, rank[2], rank[2])
		time.Sleep(attemptTimeout + 2*time.Second)
		b.expect(2)
		w.emit(&last, rank[2])
		b.expect(3) // delivered without waiting for another timeout
		w.net.Heal(rank[0], "meet")
		w.net.Cut(rank[2], "meet")
		w.emit(&last, rank[2])
		time.Sleep(attemptTimeout + 2*time.Second)
		w.emit(&last, rank[2])
		b.expect(5)
	})
}

// Nodes that have not started their outbox, or lack the target, neither send nor hold its events.
func TestUnfitNodesAreSkipped(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", nil)
		rank, last := w.startRanked("standup", 4, b.url), 0
		w.stop(rank[0])
		w.Add(rank[0]).Start()
		w.stop(rank[1])
		w.start(rank[1], "http://other:80")
		time.Sleep(vanishHold)
		w.emit(&last, rank[3], rank[2])
		b.expect(2)
	})
}

// The first attempt waits for another node to store a copy, but only for a limited time.
func TestFirstAttemptWaitsForCopy(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", nil)
		rank, last := w.startRanked("standup", 2, b.url), 0
		second := w.nodes[rank[1]]
		second.update(func(time.Time) { second.state = closed }) // linked, but unresponsive
		w.emit(&last, rank[0])
		b.expect(0)
		time.Sleep(copyTimeout)
		b.expect(1)
	})
}

func TestRestartedNodeResumes(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		last := 0
		w.start("paris", "http://meet:80/hook", "http://removed:80")
		w.emit(&last, "paris")
		w.stop("paris")
		b := w.backend("meet", nil)
		w.launch("paris", b.url)
		w.emit(&last, "paris")
		b.expect(2) // a single node does not wait for other nodes
		w.expectEmpty()
	})
}

// An offer of the largest allowed event fits in one link message.
func TestLargestOffer(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		rank := w.startRanked("standup", 2, "http://nowhere:80")
		n, e := w.nodes[rank[1]], event("standup", "EV_1")
		e.Room.Metadata = strings.Repeat("x", maxEventSize-200)
		n.event(e)
		time.Sleep(time.Second)
		if w.holders() != 2 {
			t.Fatalf("%+v", n.Stats())
		}
		s := n.Service
		w.crash(rank[1])
		for key := range s.outbox.byKey {
			if size := len(s.encode(rank[0], offerMoved+key)); size > 4<<20-32<<10 {
				t.Errorf("an offer of %d bytes leaves no space for more holders", size)
			}
		}
	})
}
