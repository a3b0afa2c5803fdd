package link

import (
	"testing"
	"testing/synctest"
	"time"
)

// play feeds packets to the coalescer at the given rate for duration d. It returns the longest time that a packet
// waited and the size of the largest batch.
func (g *coalescer) play(now *int64, rate float64, d time.Duration) (longest time.Duration, largestBatch int) {
	var waiting []int64
	for end := *now + int64(d); *now < end; {
		*now += int64(1e9 / rate)
		waiting = append(waiting, *now)
		g.measure(*now)
		left := 0
		for len(waiting) > 0 && g.wait(*now, len(waiting), waiting[0]) == 0 {
			longest = max(longest, time.Duration(*now-waiting[0]))
			waiting = waiting[1:]
			g.noteSent(*now)
			left++
		}
		largestBatch = max(largestBatch, left)
	}
	return longest, largestBatch
}

func TestAudioIsCoalescedOnlyAtHighRates(t *testing.T) {
	now := int64(time.Hour)
	g := coalescer{perDatagram: 10}
	if longest, largestBatch := g.play(&now, 2500, time.Second); longest != 0 || largestBatch != 1 {
		t.Errorf("at 2,500 packets/s: longest wait %v, largest batch %d", longest, largestBatch)
	}
	longest, largestBatch := g.play(&now, 20000, time.Second)
	if longest == 0 || longest > time.Duration(maxCoalesceDelay) {
		t.Errorf("at 20,000 packets/s: longest wait %v", longest)
	}
	if largestBatch < 10 {
		t.Errorf("at 20,000 packets/s: largest batch %d", largestBatch)
	}
	g.measure(now + int64(time.Second))
	if wait := g.wait(now+int64(time.Second), 1, now+int64(time.Second)); wait != 0 {
		t.Errorf("waits %v after the rate dropped", wait)
	}
}

// Waiting audio is sent even if no further packet arrives.
func TestCoalescedAudioIsSentWithoutFurtherPackets(t *testing.T) {
	now := int64(time.Hour)
	g := coalescer{perDatagram: 10}
	g.play(&now, 20000, time.Second)
	wait := g.wait(now, 1, now)
	if wait == 0 || wait > time.Duration(maxCoalesceDelay) {
		t.Fatalf("waits %v", wait)
	}
	if again := g.wait(now+int64(wait), 1, now); again != 0 {
		t.Errorf("still waits %v after the timeout", again)
	}
}

// Packets are not delayed below the rate at which coalescing starts. Above it, no packet waits longer than
// maxCoalesceDelay.
func TestAudioIsNotDelayedAtLowRates(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		audios  int // tracks of 50 packets per second each
		longest time.Duration
	}{{10, 0}, {76, 0}, {160, time.Duration(maxCoalesceDelay)}} {
		synctest.Test(t, func(t *testing.T) {
			const delay = 50 * ms
			x := deliver(t, conditions{Delay: delay}, load{audios: c.audios, warm: time.Second, measured: 2 * time.Second}, nil)
			if x.audio.share() < 1 || x.audio.at(1)-delay > c.longest {
				t.Errorf("%d packets a second: one waited %v, want %v at most; %v", 50*c.audios, x.audio.at(1)-delay, c.longest, &x.audio)
			}
			if c.longest > 0 && x.audio.at(.5) == delay {
				t.Errorf("%d packets a second: half of them did not wait", 50*c.audios)
			}
		})
	}
}
