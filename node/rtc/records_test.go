package rtc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/ciphersuite"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
	"github.com/pion/webrtc/v4"

	_ "maille/bench/fixedseed"
	"maille/node/rtc/srtp"
)

// pionRecords returns n records of application data, encrypted by pion and numbered from
// first.
func pionRecords(t testing.TB, key, salt []byte, first uint64, n int, data []byte) [][]byte {
	t.Helper()
	gcm, err := ciphersuite.NewGCM(key, salt, key, salt)
	if err != nil {
		t.Fatal(err)
	}
	out := make([][]byte, n)
	for i := range out {
		r := &recordlayer.RecordLayer{
			Header:  recordlayer.Header{Version: protocol.Version1_2, Epoch: 1, SequenceNumber: first + uint64(i)},
			Content: &protocol.ApplicationData{Data: data},
		}
		raw, err := r.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if out[i], err = gcm.Encrypt(r, raw); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func TestRecords(t *testing.T) {
	for _, size := range []int{16, 32} {
		t.Run(fmt.Sprintf("AES-%d", 8*size), func(t *testing.T) {
			key, salt := bytes.Repeat([]byte{7}, size), []byte{1, 2, 3, 4}
			r := newRecords(key, salt)
			const runs = 100
			recs := pionRecords(t, key, salt, 5, runs+2, []byte("hello"))
			rec := recs[0]
			for bit := range 8 * len(rec) {
				if bit/8 == 11 || bit/8 == 12 {
					continue // skip the length field, which split validates
				}
				forged := slices.Clone(rec)
				forged[bit/8] ^= 1 << (bit % 8)
				if _, ok := r.open(forged); ok {
					t.Fatalf("a record was opened with bit %d changed", bit)
				}
			}
			for n := range rec {
				if _, ok := r.open(rec[:n]); ok {
					t.Errorf("%d of %d bytes of a record were opened", n, len(rec))
				}
			}
			if p, ok := r.open(rec); !ok || string(p) != "hello" {
				t.Errorf("opened %q, %t", p, ok)
			}
			if _, ok := r.open(rec); ok {
				t.Error("a record was opened twice")
			}
			next := 1
			if n := testing.AllocsPerRun(runs, func() {
				if _, ok := r.open(recs[next]); !ok {
					t.Error("not opened")
				}
				next++
			}); n > 0 && !raceEnabled {
				t.Errorf("%v allocations per record", n)
			}
		})
	}
}

// A client's data arrives with every cipher suite, whichever side is the DTLS server.
func TestDataAfterEveryHandshake(t *testing.T) {
	for _, suite := range []dtls.CipherSuiteID{dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, dtls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384} {
		for _, role := range []webrtc.DTLSRole{webrtc.DTLSRoleClient, webrtc.DTLSRoleServer} {
			t.Run(fmt.Sprintf("%s/client is %s", dtls.CipherSuiteName(suite), role), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newTestEnv(t)
					defer w.close()
					d := w.downlink(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) {
						s.SetDTLSCipherSuites(suite)
						w.check(s.SetAnsweringDTLSRole(role))
					})
					defer d.pc.GracefulClose()
					in := d.reliable()
					w.check(d.peer.Negotiate())
					w.wait("the client's channel", func() bool { return in.dc.Load() != nil })
					w.check(in.reply("hello"))
					w.wait("the client's message", func() bool { return d.hasMessage("_reliable hello") })
				})
			})
		}
	}
}

// BenchmarkDTLSFilter measures the filter's cost per record for a client that sends single-chunk messages.
func BenchmarkDTLSFilter(b *testing.B) {
	for _, size := range []int{50, 1150} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			now, key, salt := int64(0), make([]byte, 16), make([]byte, 4)
			filter := newDTLSFilter(&Peer{engine: &Engine{now: func() int64 { now += 1e6; return now }}})
			filter.in = newRecords(key, salt)
			packet := make([]byte, 12+16+size)
			packet[13] = 3 // B and E flags: an unfragmented message
			binary.BigEndian.PutUint16(packet[14:], uint16(16+size))
			recs := pionRecords(b, key, salt, 0, 200, packet)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if i%len(recs) == 0 {
					filter.in.window = srtp.Window{} // reset the replay window to reuse the records
				}
				if !filter.passes(recs[i%len(recs)]) {
					b.Fatal("refused")
				}
				filter.sctp.Read(size)
			}
		})
	}
}
