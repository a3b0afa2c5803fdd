package integration

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// announcements collects what a node sends about the page's extensions.
type announcements struct {
	mu    sync.Mutex // guards lines
	lines []string
}

func (a *announcements) note(m *livekit.SignalResponse) {
	a.mu.Lock()
	defer a.mu.Unlock()
	add := func(values ...any) { a.lines = append(a.lines, fmt.Sprint(values...)) }
	info := cmp.Or(m.GetJoin().GetServerInfo(), m.GetReconnect().GetServerInfo())
	if f := info.GetPageFeatures(); f != nil {
		add(fmt.Sprintf("audio=%t roster=%t receipts=%t chat=%t",
			f.SharedAudio, f.FullRoster, f.DataReceipts, f.RecordsChat))
	}
	if r := m.GetDataReceipt(); r != nil {
		add("receipt ", r.Sequence)
	}
}

// expect checks the lines since the previous call.
func (a *announcements) expect(t *testing.T, when string, want ...string) {
	t.Helper()
	time.Sleep(2 * time.Second) // a receipt waits for replication
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Equal(a.lines, want) {
		t.Errorf("%s: got %q, want %q", when, a.lines, want)
	}
	a.lines = nil
}

func TestPageNotifications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11601, 10*time.Millisecond, "paris", "lyon")
		var page, sdk announcements
		ann, err := c.Connect("paris", client.Options{
			Token: c.Token(defaultClaims("ann", "hall")), BuiltInPage: true, OnSignal: page.note,
		}, "?region=lyon")
		check(t, err)
		const features = "audio=true roster=false receipts=true chat=true"
		page.expect(t, "join", features, "receipt 0")
		ann.chat("a", "a")
		page.expect(t, "a message", "receipt 3")

		ann.Resume()
		page.expect(t, "resume", features, "receipt 3")
		if got := ann.chatVia("lyon", "GET", nil); got != "a" {
			t.Errorf("the chat history has %q", got)
		}

		c.JoinWith("lyon", "hall", "eve", client.Options{OnSignal: sdk.note}).chat("c", "c")
		sdk.expect(t, "an SDK")
	})
}

func TestPageRequestsSharedAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11602, 10*time.Millisecond, "paris", "lyon")
		c.Join("lyon", "hall", "ann").PublishAudio(20)
		for i, request := range []*livekit.SignalRequest{
			livekit.Request(&livekit.SharedAudioRequest{Enabled: true}),
			livekit.Request(&livekit.SyncState{SharedAudio: true}),
		} {
			token := c.Token(defaultClaims(fmt.Sprint("page-", i), "hall"))
			o := client.Options{Token: token, BuiltInPage: true, NoAutoSubscribe: true}
			page, err := c.Connect("paris", o, "?region=lyon")
			check(t, err)
			if request.GetSyncState() != nil {
				page.Resume()
			}
			page.Send(request)
			page.Wait("audio after "+request.String(), func() bool { return page.sharedPackets() > 0 })
			check(t, page.Close())
		}
	})
}

func TestPageRequestsTheFullRoster(t *testing.T) {
	const crowd = 200 // from this size, a page gets a short roster
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11603, 10*time.Millisecond, "paris")
		for i := range crowd {
			c.JoinWith("paris", "hall", fmt.Sprint("listener-", i), client.Options{Forget: true})
		}
		var seen announcements
		page := c.JoinWith("paris", "hall", "page", client.Options{BuiltInPage: true, OnSignal: seen.note})
		seen.expect(t, "join", "audio=true roster=true receipts=true chat=true", "receipt 0")
		if n := len(page.Participants()); n >= crowd {
			t.Errorf("the short roster has %d participants", n)
		}
		page.Send(livekit.Request(new(livekit.FullRosterRequest)))
		page.Wait("the full roster", func() bool { return len(page.Participants()) >= crowd })
	})
}
