package mediaio

import (
	"fmt"
	"testing"
	"time"
)

func TestHistoryKeepsRecentPackets(t *testing.T) {
	const first, packets = 65000, 3000
	for interval, kept := range map[time.Duration]int{
		time.Millisecond:      historySize,
		50 * time.Millisecond: 128, // the power of two that covers historyTimeout
	} {
		var h history
		now := int64(time.Hour)
		for index := range uint64(packets) {
			now += int64(interval)
			h.add(first+index, fmt.Append(nil, first+index), now)
		}
		for index := uint64(first - 1); index <= first+packets; index++ {
			want := ""
			if index >= uint64(first+packets-kept) && index < first+packets {
				want = fmt.Sprint(index)
			}
			if got := h.resend(index, now); string(got) != want {
				t.Fatalf("every %v: packet %d is %q, want %q", interval, index, got, want)
			}
		}
	}
}

func TestHistoryAbsorbsDuplicatedNACKs(t *testing.T) {
	const now = int64(time.Hour)
	var h history
	h.add(7, []byte("frame"), now)
	if h.resend(7, now) == nil || h.resend(7, now+1) != nil || h.resend(7, now+int64(resendInterval)) == nil {
		t.Error("a packet is not retransmitted once per resendInterval")
	}
}

func TestHistoryOfPausedStreamExpires(t *testing.T) {
	const sent = int64(time.Hour)
	var h history
	h.add(7, []byte("frame"), sent)
	h.expire(sent + int64(historyTimeout))
	if h.ring == nil {
		t.Error("a recent packet was freed")
	}
	h.expire(sent + int64(historyTimeout) + 1)
	if h.ring != nil {
		t.Error("an old packet was kept")
	}
	h.add(8, []byte("next"), 2*sent)
	if h.resend(7, 2*sent) != nil || string(h.resend(8, 2*sent)) != "next" {
		t.Error("the stream has not resumed")
	}
}
