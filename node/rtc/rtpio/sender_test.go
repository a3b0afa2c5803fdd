package rtpio

import (
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/twcc"
)

// sendNumbered sends the next packet of a stream, using the same value for its RTP and transport-wide sequence numbers.
func (c *call) sendNumbered(h *twcc.History, o *srtp.Outgoing, next *uint16) {
	b := binary.BigEndian.AppendUint16(append(c.client.Begin(), 0x80, 96), *next)
	defer c.client.End()
	c.client.Number(h, *next, 100, false)
	*next++
	c.client.Send(append(b, 0, 0, 0, 0, 0, 0, 0, 1), []byte{1}, o)
}

// The time that a busy node holds packets is not counted as network delay.
func TestHistoryRecordsSendTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, history, stream, next := newCall(t), new(twcc.History), new(srtp.Outgoing), uint16(0)
		synctest.Wait()
		c.onLoop(func() {
			for range 3 * chunkNumbers {
				c.sendNumbered(history, stream, &next)
			}
			time.Sleep(200 * time.Millisecond)
		})
		for seq := range next {
			now := relay.Now()
			if p, ok := history.Received(seq, now); !ok || now-p.Sent > 1000 || p.Size != 100 {
				t.Fatalf("packet %d: %+v, known: %v, at %d", seq, p, ok, now)
			}
		}
	})
}

// A client's packets are sent in order, even when many goroutines send concurrently.
func TestPacketsKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, history, stream, next := newCall(t), new(twcc.History), new(srtp.Outgoing), uint16(0)
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				for range 4000 {
					c.sendNumbered(history, stream, &next)
				}
			})
		}
		wg.Wait()
		time.Sleep(time.Duration(tick))
		sent := c.wire.sent()
		for i := range int(next) {
			if i >= len(sent) || int(binary.BigEndian.Uint16(sent[i][2:])) != i {
				t.Fatalf("packet %d of %d is out of order", i, len(sent))
			}
		}
	})
}
