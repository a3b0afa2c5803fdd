package sip

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"maille/node/sip/dsp"
)

func TestDTMFReceiver(t *testing.T) {
	var e eventReceiver
	got := ""
	for i, p := range []struct {
		timestamp uint32
		payload   []byte
	}{
		{100, []byte{1, 10, 0, 160}}, {100, []byte{1, 10, 1, 64}}, {100, []byte{1, 0x8a, 1, 64}}, {100, []byte{1, 0x8a, 1, 64}}, // a single digit
		{900, []byte{1, 10, 0, 160}}, {100, []byte{1, 0x8a, 1, 64}}, // the same digit again, then a late packet of the first
		{1700, []byte{10, 10, 0, 160}}, {2500, []byte{11, 10, 0, 160}}, {3300, []byte{16, 10, 0, 160}}, {4000, []byte{5}}, {4000, nil},
	} {
		if k, ok := e.receive(&rtp.Packet{Header: rtp.Header{SequenceNumber: uint16(i), Timestamp: p.timestamp}, Payload: p.payload}, 8000, 0); ok {
			got += string(k)
		}
	}
	if got != "11*#" {
		t.Errorf("keys %q", got)
	}
}

// eventsOf returns the packets of digits that are pressed for the given time, with pauses of 60 ms, as RFC 4733 describes
// them. Each digit is a slice: an update every 20 ms, and the end three times.
func eventsOf(digits string, rate int, press time.Duration) (out [][]eventPacket) {
	at, seq := time.Duration(0), uint16(65530)
	ticks := func(d time.Duration) int { return int(d.Milliseconds()) * rate / 1000 }
	for _, digit := range []byte(digits) {
		var event []eventPacket
		for elapsed := dsp.FrameTime; elapsed <= press+2*dsp.FrameTime; elapsed += dsp.FrameTime {
			seq++
			duration := ticks(min(elapsed, press))
			segments := duration / 0xffff * 0xffff
			event = append(event, eventPacket{
				ssrc: 7, seq: seq, timestamp: uint32(3e8 + ticks(at) + segments), code: byte(strings.IndexByte(dtmfDigits, digit)),
				marker: elapsed == dsp.FrameTime, end: elapsed >= press, duration: duration - segments, arrived: int64(at + elapsed),
			})
		}
		out, at = append(out, event), at+press+3*dsp.FrameTime
	}
	return out
}

func TestSloppyGateways(t *testing.T) {
	// A fault changes packet i of the given digit, and returns false to drop it. A digit has 7 packets, of 20 ms or tick ticks.
	type fault func(p *eventPacket, digit, i, tick int) bool
	var (
		reused    fault = func(p *eventPacket, _, _, _ int) bool { p.timestamp = 5; return true }
		advancing fault = func(p *eventPacket, _, i, tick int) bool { p.timestamp += uint32(i * tick); return true }
		constant  fault = func(p *eventPacket, _, _, tick int) bool { p.duration = tick; return true }
		noMarker  fault = func(p *eventPacket, _, _, _ int) bool { p.marker = false; return true }
		allMarked fault = func(p *eventPacket, _, _, _ int) bool { p.marker = true; return true }
		noStart   fault = func(_ *eventPacket, _, i, _ int) bool { return i > 0 }
		noMiddle  fault = func(_ *eventPacket, _, i, _ int) bool { return i == 0 || i > 3 }
		noEnd     fault = func(p *eventPacket, _, _, _ int) bool { return !p.end }
		onlyEnd   fault = func(p *eventPacket, _, _, _ int) bool { return p.end }
		oneBurst  fault = func(p *eventPacket, _, _, _ int) bool { p.arrived = 0; return true }
		stalls    fault = func(p *eventPacket, digit, i, _ int) bool { p.arrived = int64(7*digit+i) * 1e9; return true }
		newSource fault = func(p *eventPacket, digit, _, _ int) bool {
			p.ssrc, p.seq = uint32(digit), p.seq-uint16(10*digit)
			return true
		}
		lower fault = func(p *eventPacket, digit, _, _ int) bool { p.timestamp -= uint32(digit) * 1e7; return true }
	)
	const digits = "1122*#00"
	receive := func(rate int, packets []eventPacket) (got string) {
		var r eventReceiver
		for _, e := range packets {
			p := rtp.Packet{Header: rtp.Header{SSRC: e.ssrc, SequenceNumber: e.seq, Timestamp: e.timestamp, Marker: e.marker}}
			if p.Payload = []byte{e.code, 10, byte(e.duration >> 8), byte(e.duration)}; e.end {
				p.Payload[1] |= 0x80
			}
			if digit, ok := r.receive(&p, rate, e.arrived); ok {
				got += string(digit)
			}
		}
		return got
	}
	for _, rate := range []int{8000, 48000} {
		expect := func(name string, packets []eventPacket) {
			if got := receive(rate, packets); got != digits {
				t.Errorf("%s at %d Hz: %q, want %q", name, rate, got, digits)
			}
		}
		for name, faults := range map[string][]fault{
			"correct": nil, "no marker": {noMarker}, "marker on all": {allMarked}, "start lost": {noStart}, "ends lost": {noEnd},
			"start and ends lost": {noStart, noEnd}, "only ends": {onlyEnd}, "in one burst": {oneBurst}, "stalls": {stalls},
			"lower clock": {lower}, "lower clock, ends lost": {lower, noEnd}, "new source with a lower clock": {newSource, lower},
			"reused": {reused}, "reused, no marker": {reused, noMarker}, "reused, start lost": {reused, noStart},
			"reused, ends lost": {reused, noEnd}, "reused, no marker, ends lost": {reused, noMarker, noEnd}, "reused, in one burst": {reused, oneBurst},
			"advancing": {advancing}, "advancing, no marker": {advancing, noMarker}, "advancing, marker on all": {advancing, allMarked},
			"advancing, ends lost": {advancing, noEnd}, "advancing, middle lost": {advancing, noMiddle}, "advancing, constant duration": {advancing, constant},
		} {
			var packets []eventPacket
			for digit, event := range eventsOf(digits, rate, 100*time.Millisecond) {
				for i, p := range event {
					if !slices.ContainsFunc(faults, func(f fault) bool { return !f(&p, digit, i, rate/50) }) {
						packets = append(packets, p)
					}
				}
			}
			expect(name, packets)
		}
		expect("long presses", slices.Concat(eventsOf(digits, rate, 10*time.Second)...))
		correct := slices.Concat(eventsOf(digits, rate, 100*time.Millisecond)...)
		for i := range len(correct) - 1 {
			swapped := slices.Clone(correct)
			swapped[i], swapped[i+1] = swapped[i+1], swapped[i]
			expect("reordered", swapped)
			swapped[i].seq, swapped[i+1].seq = swapped[i+1].seq, swapped[i].seq
			expect("reordered and renumbered", swapped)
			expect("duplicated", slices.Insert(slices.Clone(correct), i+2, correct[i]))
		}
	}
}

func TestDigitsCountOnceAcrossMethods(t *testing.T) {
	// Each word is a method (tone, INFO or event) and a digit, a transfer (>), or 10 s without digits (-).
	for received, want := range map[string]string{
		"t1 t1 t2": "112", "e1 t1 e1 t1": "11", "t1 e1 t1 e1": "11", "t1 e1 e1 e2": "112", "t1 t2 i1 i2 t3 i3": "123", "t1 i1 e1 e1": "11",
		"i1 e1 i1 e1": "11", "e1 - t2 i2": "1", "t1 - e1": "11", "e1 - > t1 i1 i2": "112", "e1 > t1 e1": "11",
	} {
		var f digitFilter
		got, now := "", int64(0)
		for word := range strings.FieldsSeq(received) {
			switch now += int64(50 * time.Millisecond); {
			case word == ">":
				f.sourceChanged()
			case word == "-":
				now += int64(10 * time.Second)
			case f.accept(word[1], inBand<<strings.IndexByte("tie", word[0]), now):
				got += word[1:]
			}
		}
		if got != want {
			t.Errorf("%s: %q, want %q", received, got, want)
		}
	}
}

func TestTonesInACall(t *testing.T) {
	const offer, pin = "m=audio 4000 RTP/AVP 8 101|a=rtpmap:101 telephone-event/8000", "4711#"
	l := newSession()
	check(t, l.acceptOffer(phoneSDP(offer)))
	s := newSender(t, l)
	// dial sends pin as tones of 100 ms. It calls each before every frame, and returns the digits that the call receives.
	dial := func(each func(digit byte, frame int)) (got string) {
		const period = 15
		peaks := s.stream(dsp.PCMA, 8, period*len(pin), func(frame int, f *dsp.Frame) {
			if each(pin[frame/period], frame%period); frame%period < 5 {
				dsp.DTMFTone(pin[frame/period], frame, f)
			}
			if digits := s.digits(); digits != "" {
				got += strings.Repeat(" ", frame-len(got)) + digits
			}
		})
		for i, peak := range peaks { // the last digit of a PIN opens the meeting
			if peak > 0.01 && strings.TrimSpace(got[min(i/period*period, len(got)):min(i+1, len(got))]) != "" {
				t.Errorf("frame %d plays the tone of a digit that has been received", i)
			}
		}
		return strings.ReplaceAll(got, " ", "")
	}
	nothing := func(byte, int) {}
	expect := func(name, got, want string) {
		if got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	expect("only tones", dial(nothing), pin)
	s.now += duplicateTimeout
	expect("tones and events", dial(func(digit byte, frame int) {
		if frame == 0 {
			s.send(101, s.header.Timestamp, []byte{byte(strings.IndexByte(dtmfDigits, digit)), 0x8a, 3, 32})
		}
	}), pin)
	expect("tones from a source that uses events", dial(nothing), "")
	s.header.SSRC, s.header.Timestamp, s.now = 8, 1000, s.now+duplicateTimeout
	expect("tones after a transfer", dial(nothing), pin)
	var sending dtmfSender
	sending.add(pin + pin)
	expect("the echo of our own digits", dial(func(byte, int) { l.sendDTMF(&sending, new(dsp.Frame)) }), "")
	check(t, l.acceptOffer(phoneSDP(offer+"|a=sendonly")))
	expect("tones on hold", dial(nothing), "")
	check(t, l.acceptOffer(phoneSDP(offer)))
	if !s.isHeard(dsp.PCMA, 8) {
		t.Error("the caller is not heard after dialling")
	}
}

func TestParseInfoDTMF(t *testing.T) {
	for _, tc := range []struct{ kind, body, want string }{
		{"application/dtmf-relay", "Signal=5\r\nDuration=160\r\n", "5"},
		{"application/dtmf-relay", "Signal= #\nDuration=160", "#"},
		{"application/DTMF-relay;charset=x", "Duration=160\r\nSignal=*", "*"},
		{"application/dtmf", "11", "#"},
		{"application/dtmf", "12", "a"},
		{"application/dtmf", "D", "d"},
		{"application/dtmf-relay", "Signal=B", "b"},
		{"application/dtmf-relay", "Signal=15", "d"},
		{"application/dtmf-relay", "Signal=16", ""}, // hook flash
		{"application/dtmf", "7\r\n", "7"},
		{"application/dtmf-relay", "Duration=160", ""},
		{"application/dtmf-relay", "Signal", ""},
		{"application/dtmf", "", ""},
		{"text/plain", "5", ""},
	} {
		if k, ok := parseInfoDTMF(tc.kind, tc.body); ok != (tc.want != "") || ok && string(k) != tc.want {
			t.Errorf("%s %q: %q %v, want %q", tc.kind, tc.body, k, ok, tc.want)
		}
	}
}

// The event codes are those of RFC 4733 section 3.2.
func TestAllSixteenDigitsAsEvents(t *testing.T) {
	l := newSession()
	check(t, l.acceptOffer(phoneSDP("m=audio 4000 RTP/AVP 8 101|a=rtpmap:101 telephone-event/8000")))
	socket := new(eventSocket)
	l.conn = socket
	var s dtmfSender
	for s.add("0123456789*#ABcd"); s.queue != ""; {
		l.sendDTMF(&s, new(dsp.Frame))
	}
	var r eventReceiver
	received := ""
	for code, p := range socket.firsts {
		if digit, ok := r.receive(p, 8000, int64(code)*int64(time.Second)); ok && int(p.Payload[0]) == code {
			received += string(digit)
		}
	}
	if received != "0123456789*#abcd" {
		t.Errorf("sent and received %q", received)
	}
}

// eventSocket keeps the first packet of each telephone event.
type eventSocket struct {
	net.PacketConn
	firsts []*rtp.Packet
}

func (s *eventSocket) WriteTo(b []byte, _ net.Addr) (int, error) {
	if p := new(rtp.Packet); p.Unmarshal(slices.Clone(b)) == nil && p.Marker {
		s.firsts = append(s.firsts, p)
	}
	return len(b), nil
}
