package rtc

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pion/rtcp"

	"maille/relay"
	"maille/relay/track"
)

func readFeedback(b []byte) *feedbacks {
	p := &Peer{engine: &Engine{now: relay.Now}}
	p.initParts()
	fromClient{p}.Control(b, 1)
	return &p.feedbacks
}

func TestFeedback(t *testing.T) {
	b, err := rtcp.Marshal([]rtcp.Packet{
		&rtcp.ReceiverReport{SSRC: 1, Reports: []rtcp.ReceptionReport{
			{SSRC: 8, FractionLost: 1}, {SSRC: 7, FractionLost: 64, TotalLost: 300, LastSequenceNumber: 70000, Jitter: 9, LastSenderReport: 5, Delay: 6},
		}},
		&rtcp.TransportLayerNack{MediaSSRC: 7, Nacks: []rtcp.NackPair{{PacketID: 65535, LostPackets: 0b101}}},
		&rtcp.TransportLayerNack{MediaSSRC: 8, Nacks: []rtcp.NackPair{{PacketID: 1}}},
		&rtcp.FullIntraRequest{MediaSSRC: 0, FIR: []rtcp.FIREntry{{SSRC: 7, SequenceNumber: 1}}},
		&rtcp.ReceiverEstimatedMaximumBitrate{SenderSSRC: 1, Bitrate: 768_000, SSRCs: []uint32{7, 8}},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := readFeedback(b)
	want := streamFeedback{
		ssrc: 7, remb: 768_000, nacks: []uint16{65535, 0, 2}, keyframe: true,
		reported: true, report: rtcp.ReceptionReport{SSRC: 7, FractionLost: 64, TotalLost: 300, LastSequenceNumber: 70000, Jitter: 9, LastSenderReport: 5, Delay: 6},
	}
	if d := cmp.Diff(want, *got.of(7), cmp.AllowUnexported(streamFeedback{})); d != "" {
		t.Error(d)
	}
	if a := got.of(9); len(a.nacks) != 0 || a.keyframe || a.reported {
		t.Errorf("of another stream: %+v", a)
	}
}

// A client that sends and receives on the same connection puts its report blocks in sender reports.
func TestFeedbackInSenderReports(t *testing.T) {
	b, err := rtcp.Marshal([]rtcp.Packet{&rtcp.SenderReport{SSRC: 1, Reports: []rtcp.ReceptionReport{{SSRC: 7, FractionLost: 64, LastSenderReport: 5, Delay: 6}}}})
	if err != nil {
		t.Fatal(err)
	}
	got := readFeedback(b)
	if d := cmp.Diff(streamFeedback{ssrc: 7, reported: true, report: rtcp.ReceptionReport{SSRC: 7, FractionLost: 64, LastSenderReport: 5, Delay: 6}}, *got.of(7), cmp.AllowUnexported(streamFeedback{})); d != "" {
		t.Error(d)
	}
}

// A client that receives nothing sends a zero REMB, which must not be read as a high estimate.
func TestZeroREMB(t *testing.T) {
	b, err := rtcp.Marshal([]rtcp.Packet{&rtcp.ReceiverEstimatedMaximumBitrate{SSRCs: []uint32{7}}})
	if err != nil {
		t.Fatal(err)
	}
	if got := readFeedback(b).of(7).remb; got != 1 {
		t.Errorf("%v bit/s", got)
	}
}

// A packet whose counts promise more than its length holds is ignored, and the packets after it are still read.
func TestTruncatedFeedback(t *testing.T) {
	blocks := []rtcp.ReceptionReport{{SSRC: 7}, {SSRC: 8}}
	next, _ := (&rtcp.PictureLossIndication{MediaSSRC: 9}).Marshal()
	for _, p := range []rtcp.Packet{
		&rtcp.ReceiverReport{Reports: blocks},
		&rtcp.SenderReport{Reports: blocks},
		&rtcp.PictureLossIndication{MediaSSRC: 7},
		&rtcp.FullIntraRequest{FIR: []rtcp.FIREntry{{SSRC: 7}}},
		&rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: 1e6, SSRCs: []uint32{7, 8}},
	} {
		b, err := p.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		for n := len(b) - 4; n >= 8; n -= 4 {
			b[3] = byte(n/4 - 1)
			if got := readFeedback(append(b[:n:n], next...)).streams; len(got) != 1 || got[0].ssrc != 9 {
				t.Errorf("%T in %d bytes: %+v", p, n, got)
			}
		}
	}
}

func FuzzFeedback(f *testing.F) {
	b, _ := rtcp.Marshal([]rtcp.Packet{
		&rtcp.PictureLossIndication{MediaSSRC: 7},
		&rtcp.ReceiverReport{Reports: []rtcp.ReceptionReport{{SSRC: 7}}},
		&rtcp.SenderReport{Reports: []rtcp.ReceptionReport{{SSRC: 7}}},
	})
	f.Add([]byte{0x81, 200, 0, 1, 0, 0, 0, 0}, uint32(0))
	f.Add(b, uint32(7))
	b, _ = rtcp.Marshal([]rtcp.Packet{&rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: 1e18, SSRCs: []uint32{7}}})
	f.Add(b, uint32(7))
	f.Add([]byte{0x81, 205, 0xff, 0xff, 0, 0, 0, 0}, uint32(0))
	f.Fuzz(func(t *testing.T, b []byte, ssrc uint32) {
		if a := readFeedback(b).of(ssrc); len(a.nacks) > maxNacksPerDatagram {
			t.Errorf("%d nacks", len(a.nacks))
		}
	})
}

func TestRepairBudget(t *testing.T) {
	s := newSubscriber(&Peer{engine: &Engine{now: relay.Now}}, Down{Kind: relay.Audio}, track.New("TR_A", relay.Audio, "audio/opus"))
	sent := int64(0)
	drain := func() (got int) {
		for s.state().repair.Take(1000, sent, repairRate, repairBurst) {
			got += 1000
		}
		return got
	}
	if got := drain(); got > repairStart || got < repairStart/2 {
		t.Errorf("%d bytes without credit", got)
	}
	sent += 100_000
	if got := drain(); got > 100_000*repairShare+1000 || got == 0 {
		t.Errorf("%d bytes for a credit of 100,000", got)
	}
	sent += 1 << 30
	if got := drain(); got > repairBurst || got < repairBurst/2 {
		t.Errorf("burst of %d", got)
	}
}

func TestExtrapolateClock(t *testing.T) {
	ntp, rtp := extrapolate(relay.Clock{NTP: 100 << 32, RTP: 1000, Arrived: 5e9}, 7.5e9, 90000)
	if ntp != 102<<32+1<<31 || rtp != 1000+225000 {
		t.Errorf("%d.%d %d", ntp>>32, uint32(ntp), rtp)
	}
}
