package rtpio

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/udp"
)

// publisher sends one stream in a call, and counts the feedback.
type publisher struct {
	*call
	seq uint16
}

// feedbackDuring sends a packet per interval, and returns the number of feedback messages that arrive meanwhile.
func (p *publisher) feedbackDuring(d, interval time.Duration) (n int) {
	p.wire.sent()
	for range d / interval {
		p.seq++
		p.send(p.packet(1, p.seq))
		time.Sleep(interval)
	}
	for _, b := range p.wire.sent() {
		if b[1] == 205 {
			n++
		}
	}
	return n
}

func TestFeedbackIsFrequentOnlyWhileTheUplinkChanges(t *testing.T) {
	const interval = 10 * time.Millisecond
	for name, change := range map[string]func(*publisher){
		"packet loss": func(p *publisher) { p.cc++ },
		"reordering": func(p *publisher) {
			late := p.packet(1, p.seq+1)
			p.seq += 2
			p.send(p.packet(1, p.seq))
			p.send(late)
		},
		"new stream":     func(p *publisher) { p.send(p.packet(3, 0)) },
		"resumed stream": func(p *publisher) { p.send(p.packet(2, 1)) },
		"queueing":       func(p *publisher) { p.client.HurryFeedback(relay.Now()) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &publisher{call: newCall(t)}
				p.addTakers(1, 2, 3)
				time.Sleep(time.Millisecond) // no packet arrives at the same instant as a report is due
				p.send(p.packet(2, 0))
				expect := func(when string, d time.Duration, low, high int) {
					t.Helper()
					if n := p.feedbackDuring(d, interval); n < low || n > high {
						t.Errorf("%s: %d reports in %v, want %d to %d", when, n, d, low, high)
					}
				}
				expect("at the start", 10*time.Second, 199, 200)
				expect("steady", 2020*time.Millisecond, 10, 12)
				change(p)
				expect("right after the change", 50*time.Millisecond, 1, 2)
				expect("after the change", 10*time.Second, 198, 201)
				expect("steady again", 2*time.Second, 10, 12)
			})
		})
	}
}

func TestBurstIsReportedPromptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &publisher{call: newCall(t)}
		p.addTakers(1)
		p.feedbackDuring(11*time.Second, 20*time.Millisecond)
		if n := p.feedbackDuring(time.Second, time.Millisecond); n < 19 {
			t.Errorf("%d reports about 1,000 packets in a second, want one every 50 ms", n)
		}
	})
}

func TestICELearnsOfEachPathButNotOfEachPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		c.addTakers(1)
		var reported []int64
		c.client.Authenticated = func(d *udp.Datagram) { reported = append(reported, d.At/1e6) }
		first, second := clientAddr.AddrPort(), netip.MustParseAddrPort("10.0.0.3:40000")
		for i := range 14 {
			d := &udp.Datagram{B: c.packet(1, uint16(i)), From: first, At: 1e9 + int64(i)*10e6}
			if i == 7 {
				d.From = second
			}
			c.client.takeDirect(d)
		}
		if want := []int64{1000, 1050, 1070, 1080, 1130}; !slices.Equal(reported, want) {
			t.Errorf("reported the packets of %v ms, want %v", reported, want)
		}
	})
}
