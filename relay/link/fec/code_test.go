package fec

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"testing"

	"maille/relay"
	"maille/relay/wire"
)

// channel connects an encoder to a decoder, and checks every recovered source.
type channel struct {
	t       *testing.T
	rng     *rand.Rand
	e       *Encoder
	d       *Decoder
	now     int64
	missing map[string]bool
}

func newChannel(t *testing.T) *channel {
	return &channel{t, rand.New(rand.NewPCG(1, 2)), NewEncoder(), NewDecoder(), 1, make(map[string]bool)}
}

// source sends a source, which is lost unless deliver is called.
func (c *channel) source() (deliver func()) {
	var b []byte
	size := min(8+c.rng.IntN(2*MaxSource), MaxSource)
	for len(b) < size {
		b = binary.BigEndian.AppendUint64(b, c.rng.Uint64())
	}
	b = b[:size]
	index := c.e.Add(b, c.now)
	c.missing[string(b)] = true
	return func() {
		delete(c.missing, string(b))
		c.collect(c.d.AddSource(index, b, c.now))
	}
}

func (c *channel) parity() (deliver func()) {
	p, _ := c.e.Parity(wire.MaxDatagram, c.now)
	p, _ = wire.ParseParity(wire.AppendParity(nil, p))
	return func() { c.collect(c.d.AddParity(p, c.now)) }
}

func (c *channel) collect(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
	for b, ok := c.d.Recovered(); ok; b, ok = c.d.Recovered() {
		if !c.missing[string(b)] {
			c.t.Fatalf("recovered %d bytes that are not missing", len(b))
		}
		delete(c.missing, string(b))
	}
}

func TestEachParityRecoversOneLoss(t *testing.T) {
	c := newChannel(t)
	for lost := 1; lost <= equationLimit; lost++ {
		for _, n := range c.rng.Perm(windowSize) {
			if deliver := c.source(); n >= lost {
				deliver()
			}
		}
		for range lost {
			c.parity()()
		}
		if len(c.missing) > 0 {
			t.Fatalf("%d of %d losses remain", len(c.missing), lost)
		}
	}
}

func TestLossReorderingAndDuplicates(t *testing.T) {
	c := newChannel(t)
	// The decoder cannot keep up with 40% loss. It must stay correct, and work again afterwards.
	for _, loss := range []float64{.05, .4, .05} {
		before := 0
		for round := range 200 {
			if round == 20 {
				before = len(c.missing)
			}
			var flight []func()
			for range 5 {
				flight = append(flight, c.source(), c.source(), c.source(), c.parity())
			}
			flight = append(flight, flight[c.rng.IntN(len(flight))])
			for _, i := range c.rng.Perm(len(flight)) {
				if round < 20 || round > 195 || c.rng.Float64() >= loss {
					flight[i]()
				}
			}
		}
		if loss < .1 && len(c.missing) > before {
			t.Errorf("%d losses remain", len(c.missing)-before)
		}
	}
}

func TestLateSourceCompletesRecovery(t *testing.T) {
	for late := range 2 {
		c := newChannel(t)
		sources := []func(){c.source(), c.source()}
		c.parity()()
		if sources[late](); len(c.missing) > 0 {
			t.Errorf("no recovery after source %d", late)
		}
	}
}

func TestRecoveryAfterOutage(t *testing.T) {
	for _, lost := range []uint16{historySize, 40_000, 1<<16 - 5} {
		c := newChannel(t)
		for range 10 {
			c.source()()
		}
		c.e.next += lost
		c.now += 1000 * ms
		c.source()()
		c.source()
		if c.parity()(); len(c.missing) > 0 {
			t.Errorf("no recovery after an outage of %d sources", lost)
		}
	}
}

// Nodes of different releases must compute the same parity, whichever version of the library they use.
func TestWireFormat(t *testing.T) {
	e := NewEncoder()
	e.Add([]byte("abc"), 1)
	e.Add([]byte("d"), 1)
	p, _ := e.Parity(wire.MaxDatagram, 1)
	if got, want := hex.EncodeToString(wire.AppendParity(nil, p)), "0b0000ffed0201000e17be9f"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestParityLeavesOutSourcesAboveALoweredLimit(t *testing.T) {
	e := NewEncoder()
	e.Add(make([]byte, MaxSource), 1)
	if _, ok := e.Parity(1000, 1); ok || e.Due() != relay.Never {
		t.Error("parity is sent or still due")
	}
	e.Add(make([]byte, 900), 1)
	if p, _ := e.Parity(1000, 1); p.Count != 1 || p.Size() > 1000 {
		t.Errorf("%d sources in %d bytes", p.Count, p.Size())
	}
}

func TestSchedule(t *testing.T) {
	for credit, want := range map[float64]int64{urgentCredit: 0, 1: parityDelay, 0: tailDelay, -debtLimit: relay.Never} {
		e := NewEncoder()
		e.Add([]byte("x"), 0)
		if e.Credit(credit); e.Due() != want {
			t.Errorf("credit %v: due at %d, want %d", credit, e.Due(), want)
		}
		if e.Parity(wire.MaxDatagram, 0); e.Due() != relay.Never {
			t.Errorf("credit %v: more parity than sources", credit)
		}
	}
}

// lossyRound returns a function that sends 20 full sources with 25% parity, loses one, and recovers it.
func lossyRound(t testing.TB) func() {
	e, d, source := NewEncoder(), NewDecoder(), bytes.Repeat([]byte{7}, MaxSource)
	return func() {
		for i := range 20 {
			if index := e.Add(source, 1); i > 0 {
				_ = d.AddSource(index, source, 1)
			}
			if i%4 == 3 {
				p, _ := e.Parity(wire.MaxDatagram, 1)
				_ = d.AddParity(p, 1)
			}
			if _, ok := d.Recovered(); ok != (i == 3) {
				t.Fatalf("recovery after source %d: %t", i, ok)
			}
		}
	}
}

func TestNoAllocations(t *testing.T) {
	if n := testing.AllocsPerRun(50, lossyRound(t)); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkLossyLink(b *testing.B) {
	for round := lossyRound(b); b.Loop(); {
		round()
	}
	b.ReportMetric(float64(b.Elapsed())/float64(20*b.N), "ns/packet")
}

// FuzzDecoder feeds datagrams that are described by five bytes each: index (two), count or 0 for a source, row, size.
func FuzzDecoder(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, indexes := range []int{8, 200, 600, 1 << 16} {
		var b []byte
		for range 2000 {
			b = binary.BigEndian.AppendUint16(b, uint16(rng.IntN(indexes)))
			b = append(b, byte(rng.Uint32())>>rng.IntN(5), byte(rng.Uint32()), byte(rng.Uint32()))
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for d := NewDecoder(); len(b) >= 5; b = b[5:] {
			index, data := binary.BigEndian.Uint16(b), bytes.Repeat(b[:5], int(b[4]))
			if b[2] == 0 {
				_ = d.AddSource(index, data, 1)
			} else {
				_ = d.AddParity(wire.Parity{Last: index, Count: b[2], Row: b[3], Data: data}, 1)
			}
			for source, ok := d.Recovered(); ok; source, ok = d.Recovered() {
				if len(source) > MaxSource {
					t.Fatalf("recovered %d bytes", len(source))
				}
			}
		}
	})
}
