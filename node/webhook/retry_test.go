package webhook

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

// The Meet backend rejects one event for half an hour because its mail server is down. All other events of the room
// arrive within seconds and in order, whichever node reports them, and the rejected event is eventually delivered.
func TestRejectedEventDoesNotBlockRoom(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		fixedAt := time.Now().Add(retryWindow / 2)
		b := w.backend("meet", func(_, id string) int {
			if id == "EV_1" && time.Now().Before(fixedAt) {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		nodes := []*node{w.start("paris", b.url), w.start("lyon", b.url), w.start("brest", b.url)}
		want := []string{}
		for i := range 12 {
			nodes[i%3].event(event("standup", fmt.Sprint("EV_", i+1)))
			if i > 0 {
				want = append(want, fmt.Sprint("standup EV_", i+1))
			}
			time.Sleep(200 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		if got := b.events(); !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		before := b.requests()
		nodes[1].event(event("standup", "EV_13"))
		time.Sleep(time.Second)
		if got := b.events(); len(got) != 12 || got[11] != "standup EV_13" {
			t.Errorf("%q later", got)
		}
		time.Sleep(retryWindow / 2)
		if got, more := b.events(), b.requests()-before; len(got) != 13 || got[12] != "standup EV_1" || more > 60 {
			t.Errorf("%q in the end, after %d more requests", got, more)
		}
	})
}

// A backend stores the subject of an event only shortly after it first receives the event.
func TestUnknownSubjectIsRetried(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		stored := time.Now().Add(4 * time.Second)
		b := w.backend("meet", func(room, _ string) int {
			if code, _ := strconv.Atoi(room); time.Now().Before(stored) {
				return code
			}
			return http.StatusOK
		})
		n := w.start("paris", b.url)
		var want []string
		for _, code := range []int{400, 404, 409, 422, 425} {
			for i := range 2 {
				n.event(event(strconv.Itoa(code), fmt.Sprint("EV_", i)))
				want = append(want, fmt.Sprint(code, " EV_", i))
			}
		}
		time.Sleep(10 * time.Second)
		got := b.events()
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

// All events are delivered even if a tenth of the requests fail.
func TestRandomFailures(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		var mu sync.Mutex
		random := rand.New(rand.NewPCG(1, 2))
		b := w.backend("meet", func(string, string) int {
			mu.Lock()
			defer mu.Unlock()
			if random.IntN(10) == 0 {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		nodes := []*node{w.start("paris", b.url), w.start("lyon", b.url)}
		for i := range 150 {
			nodes[i%2].event(event(fmt.Sprint(i%7), fmt.Sprint("EV_", i)))
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		got := b.events()
		slices.Sort(got)
		if len(slices.Compact(got)) != 150 {
			t.Errorf("%d arrived", len(got))
		}
	})
}
