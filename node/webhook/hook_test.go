package webhook

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/proto/livekit"
)

func TestRequestMatchesLiveKit(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		ln, err := w.net.Host("meet", "", "10.1.0.1").Listen("tcp", ":80")
		if err != nil {
			t.Fatal(err)
		}
		got := make(chan *http.Request, 1)
		var body []byte
		s := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ = io.ReadAll(r.Body)
			got <- r
		})}}
		s.Start()
		defer s.Close()
		w.start("paris", "http://meet:80/api/v1.0/hook?a=b").event(&livekit.WebhookEvent{
			Event: "track_published", Id: "EV_1", CreatedAt: 1_800_000_000, Room: &livekit.Room{Name: "standup", NumParticipants: 2},
		})
		r := <-got
		const want = `{"event":"track_published","room":{"name":"standup","numParticipants":2},"id":"EV_1","createdAt":"1800000000"}`
		if string(body) != want {
			t.Errorf("%s\nwant %s", body, want)
		}
		if r.Method != http.MethodPost || r.URL.String() != "/api/v1.0/hook?a=b" || r.Header.Get("Content-Type") != "application/webhook+json" ||
			r.UserAgent() != "LiveKit" || strings.Contains(r.Header.Get("Authorization"), " ") {
			t.Errorf("%s %s %v", r.Method, r.URL, r.Header)
		}
	})
}

// Rooms do not block each other, nor do targets, and the events of each room stay in order.
func TestSlowRoomsAndDeadTargetsDelayNobody(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		good := w.backend("good", func(room, _ string) int {
			if room == "slow" {
				time.Sleep(3 * time.Second)
			}
			return http.StatusOK
		})
		silent := w.backend("silent", func(string, string) int { return noResponse })
		n := w.start("paris", "http://nowhere:80", silent.url, good.url)
		var want []string
		for i := range 3 {
			for _, room := range []string{"slow", "a", "b"} {
				n.event(event(room, fmt.Sprint("EV_", i)))
				want = append(want, fmt.Sprint(room, " EV_", i))
			}
		}
		time.Sleep(time.Second)
		if got := good.events(); len(got) != 6 {
			t.Errorf("after a second: %q", got)
		}
		time.Sleep(9 * time.Second)
		got := good.events()
		for _, room := range []string{"slow", "a", "b"} {
			other := func(e string) bool { return !strings.HasPrefix(e, room+" ") }
			if got, want := slices.DeleteFunc(slices.Clone(got), other), slices.DeleteFunc(slices.Clone(want), other); !slices.Equal(got, want) {
				t.Errorf("%q, want %q", got, want)
			}
		}
		for i := range 40 {
			n.event(event(fmt.Sprint(i), "EV"))
		}
		time.Sleep(time.Second)
		if n := silent.parallel(); n != maxParallel {
			t.Errorf("%d requests at the same time", n)
		}
	})
}

// A slow backend receives a recording's events without first working through the room's backlog of events.
func TestRecordingsDoNotWaitForTheirRoom(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", func(string, string) int {
			time.Sleep(3 * time.Second)
			return http.StatusOK
		})
		n := w.start("paris", b.url)
		for i := range 20 {
			n.event(event("council", fmt.Sprint("EV_", i)))
		}
		for _, id := range []string{"EV_started", "EV_active"} {
			n.event(&livekit.WebhookEvent{Event: "track_published", Id: id, EgressInfo: &livekit.EgressInfo{EgressId: "EG_1", RoomName: "council"}})
		}
		time.Sleep(7 * time.Second)
		got := slices.DeleteFunc(b.events(), func(e string) bool { return !strings.HasSuffix(e, "ed") && !strings.HasSuffix(e, "ive") })
		if len(got) != 2 || !strings.HasSuffix(got[0], "EV_started") {
			t.Errorf("got recording events %q, want both in order", got)
		}
	})
}

func TestWhatIsRetried(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		answers := map[string][]int{
			"fails": {500, 503, 429, 200}, "refused": {401, 200}, "redirected": {307, 200}, "gone": {410, 200},
		}
		b := w.backend("meet", func(room, _ string) int {
			code := answers[room][0]
			answers[room] = answers[room][1:]
			return code
		})
		n := w.start("paris", b.url)
		for _, room := range []string{"fails", "refused", "redirected", "gone"} {
			n.event(event(room, "EV_1"))
			time.Sleep(10 * time.Second)
		}
		if got, all := b.events(), b.requests(); !slices.Equal(got, []string{"fails EV_1"}) || all != 7 {
			t.Errorf("%q after %d attempts", got, all)
		}
		if s := n.Stats(); s.Waiting != 0 || s.Delivered != 1 || s.Retried != 3 || s.Dropped[refusedEvent] != 3 {
			t.Errorf("%+v", s)
		}
		w.expectEmpty()
	})
}

// Events expire if the target is down for more than an hour.
func TestEventsExpire(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		n := w.start("paris", "http://meet:80/hook")
		n.event(event("old", "EV_1"))
		time.Sleep(retryWindow / 2)
		n.event(event("new", "EV_2"))
		if age := n.Stats().Oldest; age != retryWindow/2 {
			t.Errorf("the oldest event has waited for %v", age)
		}
		time.Sleep(retryWindow/2 + time.Minute)
		b := w.backend("meet", nil)
		time.Sleep(2 * retryBackoff.Max)
		if got := b.events(); !slices.Equal(got, []string{"new EV_2"}) || n.Stats().Dropped[expired] != 1 || n.Stats().Oldest != 0 {
			t.Errorf("%q, %+v", got, n.Stats())
		}
	})
}

func TestLimits(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		n := w.start("paris", "http://nowhere:80")
		for i := range maxInRoom + 5 {
			n.event(event("standup", fmt.Sprint(i)))
			if i%maxEvents == 0 {
				synctest.Wait()
			}
		}
		time.Sleep(time.Second)
		large := event("large", "EV_1")
		large.Room.Metadata = strings.Repeat("x", maxEventSize)
		n.event(large)
		n.event(&livekit.WebhookEvent{Event: "not listed", Id: "EV_2"})
		time.Sleep(time.Second)
		if s := n.Stats(); s.Waiting != maxInRoom || s.Dropped[full] != 5 || s.Dropped[tooLarge] != 1 {
			t.Errorf("%+v", s)
		}
	})
}

// Publishing returns immediately even when nothing drains the channel. Here, the service is closed.
func TestEventNeverBlocks(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		n := w.start("paris", "http://nowhere:80").Service
		w.stop("paris")
		for range maxEvents + 3 {
			n.event(event("standup", "EV_1"))
		}
		if s := n.Stats(); s.Dropped[full] != 3 {
			t.Errorf("%+v", s)
		}
	})
}

// A room's next event may come from another node. It is held until the previous event has been delivered.
func TestOrderAcrossNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		failures := triesBeforeProbe - 1
		b := w.backend("meet", func(_, id string) int {
			if id == "EV_1" && failures > 0 {
				failures--
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		paris, lyon := w.start("paris", b.url), w.start("lyon", b.url)
		paris.event(event("standup", "EV_1"))
		time.Sleep(100 * time.Millisecond)
		lyon.event(event("standup", "EV_2"))
		time.Sleep(time.Second / 2)
		paris.event(event("standup", "EV_3"))
		time.Sleep(time.Minute)
		if got, want := b.events(), []string{"standup EV_1", "standup EV_2", "standup EV_3"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}
