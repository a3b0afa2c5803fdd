package integration

import (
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

// announcements collects what a node sends about the page's extensions, in either spelling.
type announcements struct {
	mu    sync.Mutex // guards lines
	lines []string
}

func (a *announcements) note(m *livekit.SignalResponse) {
	a.mu.Lock()
	defer a.mu.Unlock()
	add := func(values ...any) { a.lines = append(a.lines, fmt.Sprint(values...)) }
	info := livekit.ServerInfoOf(m)
	if f := info.GetPageFeatures(); f != nil {
		add(fmt.Sprintf("audio=%t roster=%t receipts=%t chat=%t",
			f.SharedAudio, f.FullRoster, f.DataReceipts, f.RecordsChat))
	}
	if info.GetDebugInfo() != "" {
		add(info.DebugInfo)
	}
	if r := m.GetDataReceipt(); r != nil {
		add("receipt ", r.Sequence)
	}
	if r := m.GetRequestResponse(); r != nil {
		add(r.Message, " ", r.RequestId)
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

// Each connection negotiates its spelling. An entry node of v1.3.0 ignores page_messages, so for the media node, a
// connection without that parameter also stands for a current page behind such an entry node.
func TestPageNotificationsInBothSpellings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11601, 10*time.Millisecond, "paris", "lyon")
		var page, sdk announcements
		ann, err := c.Connect("paris", client.Options{
			Token: c.Token(defaultClaims("ann", "hall")), BuiltInPage: true, PageV130: true, OnSignal: page.note,
		}, "?region=lyon&page_messages=1")
		check(t, err)
		const features = "audio=true roster=false receipts=true chat=true"
		page.expect(t, "join", features, "receipt 0")
		ann.chat("a", "a")
		page.expect(t, "a message", "receipt 3")

		url := fmt.Sprintf("ws://%s:7880", c.Nodes["paris"].Host.IP())
		check(t, ann.ResumeAt(t.Context(), url))
		page.expect(t, "resume as v1.3.0", "TR_shared_audio", "chat 0", "data 3")
		ann.chat("b", "b")
		page.expect(t, "a message as v1.3.0", "data 6")
		check(t, ann.ResumeAt(t.Context(), url+"?page_messages=1"))
		page.expect(t, "resume", features, "receipt 6")
		if got := ann.chatVia("lyon", "GET", nil); got != "ab" {
			t.Errorf("the chat history has %q", got)
		}

		c.JoinWith("lyon", "hall", "bob", client.Options{BuiltInPage: true, PageV130: true, OnSignal: page.note})
		page.expect(t, "join as v1.3.0", "TR_shared_audio", "chat 0", "data 0")
		c.JoinWith("lyon", "hall", "eve", client.Options{OnSignal: sdk.note}).chat("c", "c")
		sdk.expect(t, "an SDK")
	})
}

func TestSharedAudioInBothSpellings(t *testing.T) {
	old := &livekit.UpdateSubscription{TrackSids: []string{"TR_shared_audio"}, Subscribe: true}
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11602, 10*time.Millisecond, "paris", "lyon")
		c.Join("lyon", "hall", "ann").PublishAudio(20)
		for i, request := range []*livekit.SignalRequest{
			livekit.Request(&livekit.SharedAudioRequest{Enabled: true}),
			livekit.Request(&livekit.SyncState{SharedAudio: true}),
			livekit.Request(old),
			livekit.Request(&livekit.SyncState{Subscription: old}),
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

func TestFullRosterInBothSpellings(t *testing.T) {
	const crowd = 200 // from this size, a page gets a short roster
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11603, 10*time.Millisecond, "paris")
		for i := range crowd {
			c.JoinWith("paris", "hall", fmt.Sprint("listener-", i), client.Options{Forget: true})
		}
		for old, want := range map[bool][]string{
			false: {"audio=true roster=true receipts=true chat=true", "receipt 0"},
			true:  {"TR_shared_audio TR_full_roster", "chat 0", "data 0"},
		} {
			var seen announcements
			o := client.Options{BuiltInPage: true, PageV130: old, OnSignal: seen.note}
			page := c.JoinWith("paris", "hall", fmt.Sprint("page-", old), o)
			seen.expect(t, "join", want...)
			if n := len(page.Participants()); n >= crowd {
				t.Errorf("the short roster has %d participants", n)
			}
			page.Send(livekit.Request(new(livekit.FullRosterRequest)))
			page.Wait("the full roster", func() bool { return len(page.Participants()) >= crowd })
		}
	})
}
