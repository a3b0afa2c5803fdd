package link

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// Sessions outlive rooms, so a session must be able to use more than maxChannels channel names over its lifetime. A
// channel that has been idle resumes in order.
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
