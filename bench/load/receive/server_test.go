package receive

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"maille/bench/load/clip"
	"maille/bench/load/stamp"
)

// server forwards a camera and a microphone to one subscriber, with known faults.
type server struct {
	delay func(sent time.Duration) time.Duration
	// lose, repeat and damage choose packets by their sequence number on the subscriber's side.
	lose, repeat, damage func(seq int, sent time.Duration) bool
	// repair sends lost packets again when the subscriber asks for them.
	repair bool
	muted  func(sent time.Duration) bool
	quiet  func(sent time.Duration) bool // of the microphone
	layers func(sent time.Duration) int  // highest temporal layer that is forwarded; nil is all
}

const (
	begun     = 1000 * time.Hour // since 1970
	videoSSRC = 1
	soundSSRC = 2
)

type forwarded struct {
	Packet
	payload []byte
}

// run plays a time and returns what the subscriber has measured.
func (f server) run(t *testing.T, length time.Duration) (*Subscriber, *Totals) {
	t.Helper()
	never := func(int, time.Duration) bool { return false }
	for _, choice := range []*func(int, time.Duration) bool{&f.lose, &f.repeat, &f.damage} {
		if *choice == nil {
			*choice = never
		}
	}
	var wire []forwarded
	sent := make(map[uint32][]forwarded)
	forward := func(ssrc uint32, at time.Duration, payload []byte) {
		seq := len(sent[ssrc])
		p := forwarded{Packet{At: int64(begun + at + f.delay(at)), SSRC: ssrc, Seq: uint16(seq + 65000), Size: len(payload), Video: ssrc == videoSSRC}, slices.Clone(payload)}
		sent[ssrc] = append(sent[ssrc], p)
		if f.lose(seq, at) {
			return
		}
		if f.damage(seq, at) {
			p.payload[len(payload)/2] ^= 4
		}
		wire = append(wire, p)
		if f.repeat(seq, at) {
			p.At += int64(time.Millisecond)
			wire = append(wire, p)
		}
	}
	f.publish(t, length, forward)
	slices.SortStableFunc(wire, func(a, b forwarded) int { return cmp.Compare(a.At, b.At) })
	totals := NewTotals(2)
	s := NewSubscriber(1, 9, totals)
	tick := int64(begun)
	for len(wire) > 0 {
		p := wire[0]
		wire = wire[1:]
		for ; tick < p.At; tick += int64(5 * time.Millisecond) {
			for _, r := range s.Feedback(tick) {
				nack, ok := r.(*rtcp.TransportLayerNack)
				if !ok || !f.repair {
					continue
				}
				for _, pair := range nack.Nacks {
					for _, seq := range pair.PacketList() {
						again := sent[nack.MediaSSRC][seq-65000]
						again.At, again.Repair = tick+int64(40*time.Millisecond), true
						at, _ := slices.BinarySearchFunc(wire, again.At, func(w forwarded, at int64) int { return cmp.Compare(w.At, at) })
						wire = slices.Insert(wire, at, again)
					}
				}
			}
		}
		var m stamp.Stamp
		found, intact := clip.Stamp(&m, p.payload)
		if p.Damaged = !intact; found {
			p.Stamp, p.Marked = &m, m.Part == m.Parts-1
		}
		s.Take(p.Packet)
	}
	return s, totals
}

func (f server) publish(t *testing.T, length time.Duration, forward func(uint32, time.Duration, []byte)) {
	t.Helper()
	camera, err := clip.NewVideo("vp8", 0, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	microphone, err := clip.NewSound(2, 0)
	if err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, clip.MaxPayload)
	number, key := uint32(0), true
	for at := time.Duration(0); at < length; at += pictureInterval {
		if f.muted != nil && f.muted(at) {
			key = true
			continue
		}
		number++
		camera.Next(number, key, 2000)
		key = false
		for last := false; !last; {
			var payload []byte
			payload, last = camera.Packet(buf, time.Unix(0, int64(begun+at)))
			var m stamp.Stamp
			if clip.Stamp(&m, payload); f.layers != nil && int(m.Temporal) > f.layers(at) {
				continue
			}
			forward(videoSSRC, at, payload)
		}
	}
	voiced := uint32(0)
	for at := time.Duration(0); at < length; at += soundInterval {
		voice := f.quiet == nil || !f.quiet(at)
		if voice {
			voiced++
		}
		if voice || at%(400*time.Millisecond) == 0 {
			forward(soundSSRC, at, microphone.Packet(buf, voiced, voice, time.Unix(0, int64(begun+at))))
		}
	}
}

func constant(d time.Duration) func(time.Duration) time.Duration {
	return func(time.Duration) time.Duration { return d }
}

// near checks that two times differ by at most 1 ms.
func near(t *testing.T, what string, got, want time.Duration) {
	t.Helper()
	if (got - want).Abs() > time.Millisecond {
		t.Errorf("%s: %s, want %s", what, got, want)
	}
}

func TestDelayIsMeasured(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	f := server{delay: func(time.Duration) time.Duration {
		if r.IntN(10) == 0 {
			return 180 * time.Millisecond
		}
		return 80 * time.Millisecond
	}}
	_, totals := f.run(t, 20*time.Second)
	near(t, "median", totals.Delay[0][1].At(50), 80*time.Millisecond)
	near(t, "99th percentile", totals.Delay[0][1].At(99), 180*time.Millisecond)
	if n := totals.Delay[1][1].Count(); n != 0 {
		t.Errorf("%d packets from the wrong region", n)
	}
}

func TestLossIsMeasured(t *testing.T) {
	for _, loss := range []int{10, 50, 200} { // one in so many
		f := server{delay: constant(time.Millisecond), lose: func(seq int, _ time.Duration) bool { return seq%loss == loss/2 }}
		_, totals := f.run(t, time.Minute)
		for name, c := range map[string]float64{"sound": totals.Sound.Loss(), "video": totals.Video.Loss()} {
			if math.Abs(c-1/float64(loss)) > .001 {
				t.Errorf("%s: loss of %f, want %f", name, c, 1/float64(loss))
			}
		}
		f.repair = true
		if _, totals = f.run(t, time.Minute); totals.Video.Lost != 0 || totals.Video.Repaired < 3000/int64(loss) {
			t.Errorf("%+v with repairs", totals.Video)
		}
	}
}

func TestGapsAreMeasured(t *testing.T) {
	// Pictures arrive at 1 s, and again with the next keyframe-less one after the gap; sound likewise.
	cut := func(_ int, at time.Duration) bool { return at > 4*time.Second && at < 6*time.Second }
	s, totals := server{delay: constant(30 * time.Millisecond), lose: cut, repair: true}.run(t, 20*time.Second)
	sound, _, _, _ := s.Gaps(int64(begun + 20*time.Second))
	near(t, "sound", sound, 2*time.Second)
	if totals.Events.Freezes != 1 {
		t.Errorf("%d freezes", totals.Events.Freezes)
	}

	// Everything of 2 s arrives late and at once.
	late := func(at time.Duration) time.Duration {
		return 30*time.Millisecond + max(0, 6*time.Second-max(at, 4*time.Second))%(2*time.Second)
	}
	s, totals = server{delay: late}.run(t, 20*time.Second)
	_, picture, _, _ := s.Gaps(int64(begun + 20*time.Second))
	near(t, "late pictures", picture, 2*time.Second)
	if totals.Video.Lost != 0 || totals.Events.Frozen < 1900*time.Millisecond {
		t.Errorf("%+v %+v", totals.Video, totals.Events)
	}
}

func TestSilenceAndMutingAreNoGaps(t *testing.T) {
	pause := func(at time.Duration) bool { return at > 4*time.Second && at < 9*time.Second }
	s, totals := server{delay: constant(30 * time.Millisecond), quiet: pause, muted: pause}.run(t, 20*time.Second)
	sound, picture, _, _ := s.Gaps(int64(begun + 20*time.Second))
	if sound > 100*time.Millisecond || picture > 100*time.Millisecond || totals.Events.Freezes > 0 {
		t.Errorf("gaps of %s and %s, %d freezes", sound, picture, totals.Events.Freezes)
	}
}

func TestRepeatedAndDamagedPacketsShow(t *testing.T) {
	planted := func(n int) func(int, time.Duration) bool {
		return func(seq int, _ time.Duration) bool { return seq == n }
	}
	_, totals := server{delay: constant(time.Millisecond), repeat: planted(100), damage: planted(200)}.run(t, 20*time.Second)
	for name, c := range map[string]struct{ repeated, corrupted, lost int64 }{
		"sound": {totals.Sound.Repeated, totals.Sound.Corrupted, totals.Sound.Lost},
		"video": {totals.Video.Repeated, totals.Video.Corrupted, totals.Video.Lost},
	} {
		if c.repeated != 1 || c.corrupted != 1 || c.lost != 1 {
			t.Errorf("%s: %+v, want one of each", name, c)
		}
	}
}

// A server that drops temporal layers numbers the rest without gaps, and the picture moves on.
func TestDroppedLayersAreNoLoss(t *testing.T) {
	f := server{delay: constant(time.Millisecond), layers: func(at time.Duration) int {
		if at > 5*time.Second && at < 10*time.Second {
			return 0
		}
		return 2
	}}
	s, totals := f.run(t, 20*time.Second)
	_, picture, _, _ := s.Gaps(int64(begun + 20*time.Second))
	near(t, "longest gap", picture, 4*pictureInterval)
	s, _ = server{delay: constant(time.Millisecond)}.run(t, 20*time.Second)
	_, picture, _, _ = s.Gaps(int64(begun + 20*time.Second))
	near(t, "longest gap with all layers", picture, pictureInterval)
	if totals.Video.Lost != 0 || totals.Events.PLI != 0 || totals.Events.Freezes > 1 {
		t.Errorf("%+v %+v", totals.Video, totals.Events)
	}
}

// A subscriber does not go on to ask for packets that it no longer needs. One picture in four is lost, which no other
// is predicted from.
func TestPacketsAreNotRequestedForEver(t *testing.T) {
	_, totals := server{delay: constant(time.Millisecond), lose: func(seq int, _ time.Duration) bool { return seq%8 == 3 }}.run(t, 20*time.Second)
	if lost := totals.Video.Lost + totals.Sound.Lost; totals.Events.NACK < lost || totals.Events.NACK > 2*lost || lost < 100 {
		t.Errorf("%d requests for %d packets", totals.Events.NACK, lost)
	}
}

// Who leaves on purpose misses nothing, and who loses the connection does.
func TestLeavingIsNoGap(t *testing.T) {
	for _, leaves := range []bool{true, false} {
		s := NewSubscriber(0, 9, NewTotals(1))
		packet := func(at time.Duration, number uint32, video bool) {
			m := stamp.Stamp{Track: 1, Sent: begun + at, Number: number, Packet: uint16(number), Parts: 1, Voice: !video, Video: video, Key: true}
			if video {
				m.Track = 2
			}
			s.Take(Packet{At: int64(begun + at), SSRC: m.Track, Seq: uint16(number), Video: video, Marked: video, Stamp: &m})
		}
		both := func(at time.Duration) {
			packet(at, 1+uint32(at/soundInterval), false)
			packet(at, 1+uint32(at/pictureInterval), true)
		}
		both(0)
		s.Disconnected()
		if leaves {
			s.Leave()
		}
		both(7 * time.Second)
		both(7*time.Second + pictureInterval)
		sound, picture, _, _ := s.Gaps(int64(begun + 7*time.Second + 2*pictureInterval))
		want := 7 * time.Second
		if leaves {
			want = pictureInterval
		}
		near(t, "sound", sound, want)
		near(t, "picture", picture, want)
	}
}

// What was lost before the counts began does not count when it arrives after all.
func TestLatePacketsFromBeforeTheCounts(t *testing.T) {
	totals := NewTotals(1)
	s := NewSubscriber(0, 9, totals)
	take := func(seqs ...uint16) {
		for _, seq := range seqs {
			s.Take(Packet{At: int64(begun), SSRC: 5, Seq: seq})
		}
	}
	take(65530, 65532, 65535)
	totals.Sound.Lost = 0
	s.Begin(int64(begun))
	take(65531, 1, 65533) // 0 is missing now
	if totals.Sound.Lost != 1 {
		t.Errorf("%d packets lost, want 1", totals.Sound.Lost)
	}
	for n := range uint16(60_000) {
		take(2 + n)
	}
	take(60_003, 60_002)
	if totals.Sound.Lost != 1 {
		t.Errorf("%d packets lost after a late one, want 1", totals.Sound.Lost)
	}
}

// Without a repair, the pictures after a lost one cannot be shown, and the subscriber asks for a keyframe.
func TestLostReferenceStopsThePicture(t *testing.T) {
	s, totals := server{delay: constant(time.Millisecond), lose: func(seq int, _ time.Duration) bool { return seq == 240 }}.run(t, 10*time.Second)
	still, watched := s.Still(int64(begun + 10*time.Second))
	if _, picture, _, _ := s.Gaps(int64(begun + 10*time.Second)); still != 1 || watched != 1 || picture < 5*time.Second || totals.Events.PLI < 8 {
		t.Errorf("%d of %d still, gap %s, %d keyframe requests", still, watched, picture, totals.Events.PLI)
	}
}

// Servers compute the round trip from what a receiver report says about their own report.
func TestReportsAnswerSenderReports(t *testing.T) {
	s := NewSubscriber(0, 9, NewTotals(1))
	s.Take(Packet{At: int64(begun), SSRC: 5, Seq: 7})
	s.SenderReport(5, 0xabcd, int64(begun))
	s.SenderReport(6, 1, int64(begun)) // nothing has arrived from it
	out := s.Feedback(int64(begun + 500*time.Millisecond))
	if r := out[0].(*rtcp.ReceiverReport).Reports; len(r) != 1 || r[0].LastSenderReport != 0xabcd || r[0].Delay != 1<<15 || r[0].LastSequenceNumber != 7 {
		t.Errorf("%+v", r)
	}
}
