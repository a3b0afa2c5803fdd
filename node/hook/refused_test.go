package hook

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

// Meet's mail server is down: one event is refused for half an hour. All others of the room pass within
// seconds and in order, whichever node reports them, and the refused one arrives in the end.
func TestRefusedEventHoldsUpNobody(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		mended := time.Now().Add(retryFor / 2)
		b := w.backend("meet", func(_, id string) int {
			if id == "EV_1" && time.Now().Before(mended) {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		nodes := []*node{w.start("paris", b.url), w.start("lyon", b.url), w.start("brest", b.url)}
		want := []string{}
		for i := range 12 {
			nodes[i%3].Event(event("standup", fmt.Sprint("EV_", i+1)))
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
		nodes[1].Event(event("standup", "EV_13"))
		time.Sleep(time.Second)
		if got := b.events(); len(got) != 12 || got[11] != "standup EV_13" {
			t.Errorf("%q later", got)
		}
		time.Sleep(retryFor / 2)
		if got, more := b.events(), b.requests()-before; len(got) != 13 || got[12] != "standup EV_1" || more > 60 {
			t.Errorf("%q in the end, after %d more requests", got, more)
		}
	})
}

// A back end stores what an event is about a moment after it got the event.
func TestUnknownYet(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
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
				n.Event(event(strconv.Itoa(code), fmt.Sprint("EV_", i)))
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

// A tenth of all requests fails.
func TestRandomFailures(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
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
			nodes[i%2].Event(event(fmt.Sprint(i%7), fmt.Sprint("EV_", i)))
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
