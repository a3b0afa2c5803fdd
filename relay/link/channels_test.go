package link

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay"
)

// Sessions outlive rooms, so a session must be able to use more than maxChannels channel names over its lifetime. When
// an idle channel is closed and later used again, its messages still arrive in order.
func TestIdleChannelsAreClosed(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		sa, sb := p.sessions(t)
		const rounds, names = 4, maxChannels/2 - 1
		for round := range rounds {
			for i := range names {
				if err := sa.Send("room/"+strconv.Itoa(round*names+i), []byte("news")); err != nil {
					t.Fatal(round, i, err)
				}
			}
			if err := sa.Send("room/kept", []byte(strconv.Itoa(round))); err != nil {
				t.Fatal(err)
			}
			settle(time.Duration(channelIdleTimeout) + 2*time.Second)
		}
		for side, s := range []*Session{sa, sb} {
			s.channels.mu.Lock()
			if out, in := len(s.channels.out), len(s.channels.in); out+in > 0 {
				t.Errorf("side %d: %d channels out and %d in after the idle timeout", side, out, in)
			}
			s.channels.mu.Unlock()
		}
		p.b.mu.Lock()
		defer p.b.mu.Unlock()
		for i := range rounds * names {
			if got := p.b.messages["room/"+strconv.Itoa(i)]; len(got) != 1 {
				t.Fatalf("room %d received %v", i, got)
			}
		}
		kept := p.b.messages["room/kept"]
		for i, m := range kept {
			if m != strconv.Itoa(i) {
				t.Errorf("kept: %v", kept)
			}
		}
		if len(kept) != rounds {
			t.Errorf("kept: %v, want %d messages", kept, rounds)
		}
	})
}

func TestSendWaitBlocksWhileThePeerIsNotReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: ms})
		defer p.stop()
		sa, _ := p.sessions(t)
		// fill sends numbered messages until SendWait has blocked for a second, and returns how many were queued.
		fill := func(name string) (n int) {
			for ; ; n++ {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				err := sa.SendWait(ctx, name, append(make([]byte, 32<<10), byte(n)))
				cancel()
				if errors.Is(err, context.DeadlineExceeded) {
					return n
				} else if err != nil {
					t.Fatal(err)
				}
			}
		}
		resume := p.b.stall("bulk")
		n := fill("bulk")
		sa.channels.mu.Lock()
		if sa.channels.bytes > waitWindowSize {
			t.Errorf("%d bytes are queued", sa.channels.bytes)
		}
		sa.channels.mu.Unlock()

		time.AfterFunc(time.Second, resume)
		if err := sa.SendWait(t.Context(), "bulk", append(make([]byte, 2*waitWindowSize), byte(n))); err != nil {
			t.Fatal("message larger than the window:", err)
		}
		settle(time.Second)
		got := p.b.received("bulk")
		if len(got) != n+1 {
			t.Fatalf("received %d messages, want %d", len(got), n+1)
		}
		for i, m := range got {
			if m[len(m)-1] != byte(i) {
				t.Fatalf("message %d is out of order", i)
			}
		}

		p.b.stall("other")
		fill("other")
		time.AfterFunc(time.Second, sa.GiveUp)
		if err := sa.SendWait(t.Context(), "other", make([]byte, waitWindowSize)); !errors.Is(err, ErrClosed) {
			t.Error("after the session ended:", err)
		}
	})
}

func TestFullChannelRefusesMessagesUntilItDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		sa, _ := p.sessions(t)
		var accepted []string
		for i := range 3 * channelQueue {
			if err := sa.Send("x", []byte(strconv.Itoa(i))); err == nil {
				accepted = append(accepted, strconv.Itoa(i))
			} else if !errors.Is(err, ErrFull) {
				t.Fatal(err)
			}
		}
		if got, want := sa.Stats().Drops["channel_full"], 3*channelQueue-len(accepted); got == 0 || int(got) != want {
			t.Errorf("%d drops counted, %d messages refused", got, want)
		}
		settle(2 * time.Second)
		if err := sa.Send("x", []byte("last")); err != nil {
			t.Fatal(err)
		}
		settle(time.Second)
		if got := p.b.received("x"); !slices.Equal(got, append(accepted, "last")) {
			t.Errorf("received %d messages, want the %d accepted ones in order", len(got), len(accepted)+1)
		}
	})
}

// The peer's handler blocks on some channels while far more than the session's budget is offered to them.
func TestStalledChannelsAffectNeitherMediaNorOtherChannels(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, c := range []struct {
		name    string
		stalled int
	}{
		{"one", 1},
		{"ten", 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, conditions{Delay: 10 * ms})
				defer p.stop()
				sa, sb := p.sessions(t)
				origin, here := p.track("TR_v", relay.Video)
				defer origin.Close()
				defer here.Close()
				video := new(result)
				here.Attach(&meter{mu: new(sync.Mutex), r: video, end: relay.Never}, relay.AllLayers)
				sb.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
				settle(200 * ms)

				var names []string
				for i := range c.stalled {
					names = append(names, "flooded/"+strconv.Itoa(i))
				}
				p.b.stall(names...)
				const rounds = 3 * channelsBytes / (1 << 20)
				flood, other := make([]byte, 1<<20), make([]byte, 2<<10)
				for i := range rounds {
					if err := sa.Send(names[i%len(names)], flood); err != nil && !errors.Is(err, ErrFull) {
						t.Fatal(err)
					}
					if err := sa.Send("other", other); err != nil {
						t.Fatalf("other channel, message %d: %v", i, err)
					}
					pk := fill(uint16(i+1), 1000)
					stamp(pk)
					video.sent++
					origin.Push(pk)
					settle(20 * ms)
				}
				settle(time.Second)

				if _, downs := p.a.counts(); downs != 0 {
					t.Error("the session ended")
				}
				if slices.Sort(video.delay); video.share() < 1 || video.at(1) > 50*ms {
					t.Errorf("video: %v", video)
				}
				if got := len(p.b.received("other")); got != rounds {
					t.Errorf("other channel: %d of %d messages arrived", got, rounds)
				}
				if got := sa.Stats().Drops["channel_full"]; got < rounds/2 {
					t.Errorf("%d drops counted", got)
				}
			})
		})
	}
}
