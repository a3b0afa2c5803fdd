package attack

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"maille/bench/fasttest"
	"maille/bench/integration"

	"github.com/pion/dtls/v3"
	"github.com/pion/sctp"
)

// association is a client's SCTP association, used to send invalid packets.
type association struct {
	conn     *dtls.Conn
	tag, tsn uint32
}

// unexportedField returns an unexported field of a pion struct.
func unexportedField[T any](of any, name string) T {
	f := reflect.ValueOf(of).Elem().FieldByName(name)
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem().Interface().(T)
}

func (s *fixture) association(c *integration.Client) *association {
	s.t.Helper()
	c.OpenData()
	time.Sleep(time.Second)
	of := c.Publisher().SCTP()
	a := unexportedField[*sctp.Association](of, "sctpAssociation")
	return &association{
		conn: unexportedField[*dtls.Conn](of.Transport(), "conn"),
		tag:  unexportedField[uint32](a, "peerVerificationTag"), tsn: unexportedField[uint32](a, "myNextTSN"),
	}
}

// send sends the chunks in one SCTP packet.
func (a *association) send(chunks ...[]byte) error {
	p := make([]byte, 12, 1200)
	binary.BigEndian.PutUint16(p, 5000)
	binary.BigEndian.PutUint16(p[2:], 5000)
	binary.BigEndian.PutUint32(p[4:], a.tag)
	for _, c := range chunks {
		p = append(p, c...)
		p = append(p, make([]byte, -len(c)&3)...)
	}
	binary.LittleEndian.PutUint32(p[8:], crc32.Checksum(p, crc32.MakeTable(crc32.Castagnoli)))
	_, err := a.conn.Write(p)
	return err
}

// Chunk types (RFC 9260, RFC 8260, RFC 6525) and the flags of data chunks.
const (
	iData, iForward, reconfig, sack = 64, 194, 130, 3

	last, first, unordered = 1, 2, 4
)

func chunkOf(kind, flags byte, value []byte) []byte {
	c := append([]byte{kind, flags, 0, 0}, value...)
	binary.BigEndian.PutUint16(c[2:], uint16(len(c)))
	return c
}

// fragment returns an I-DATA chunk, which is a message fragment as sent by clients that use interleaving.
func (a *association) fragment(flags byte, stream uint16, message, part uint32, n int) []byte {
	v := make([]byte, 16+n)
	binary.BigEndian.PutUint32(v, a.tsn)
	binary.BigEndian.PutUint16(v[4:], stream)
	binary.BigEndian.PutUint32(v[8:], message)
	binary.BigEndian.PutUint32(v[12:], part)
	a.tsn++
	return chunkOf(iData, flags, v)
}

// A client sends SCTP fragments, lists and requests that are expensive to process. The node limits the cost, and closes
// the session if the client persists.
func TestChunks(t *testing.T) {
	for name, packet := range fasttest.SampleMap("empty chunks", map[string]func(a *association, i uint32) [][]byte{
		"one-byte fragments": func(a *association, i uint32) (out [][]byte) {
			for j := range uint32(45) {
				out = append(out, a.fragment(0, 1, 0, 1+45*i+j, 1))
			}
			return out
		},
		"incomplete messages": func(a *association, i uint32) (out [][]byte) {
			for j := range uint32(45) {
				out = append(out, a.fragment(first|byte(i%2)*unordered, 1, 45*i+j, 0, 1))
			}
			return out
		},
		"empty chunks": func(a *association, i uint32) (out [][]byte) {
			for j := range uint32(45) {
				out = append(out, a.fragment(first, 1, 45*i+j, 0, 0))
			}
			return out
		},
		"all streams": func(a *association, i uint32) (out [][]byte) {
			for j := range uint32(45) {
				out = append(out, a.fragment(first|last, uint16(45*i+j), 0, 0, 1))
			}
			return out
		},
		"pending reset requests": func(a *association, i uint32) (out [][]byte) {
			for j := range uint32(10) {
				v := []byte{0, 13, 0, 16, 15: 0}
				binary.BigEndian.PutUint32(v[4:], 10*i+j)
				binary.BigEndian.PutUint32(v[12:], a.tsn+1<<20)
				out = append(out, chunkOf(reconfig, 0, v))
			}
			return out
		},
		"long I-FORWARD-TSN lists": func(a *association, i uint32) [][]byte {
			v := make([]byte, 1100)
			binary.BigEndian.PutUint32(v, a.tsn)
			a.tsn += 2
			return [][]byte{chunkOf(iForward, 0, v)}
		},
		"acknowledgements of everything": func(a *association, _ uint32) (out [][]byte) {
			v := make([]byte, 12+4*100)
			binary.BigEndian.PutUint16(v[8:], 100)
			for i := range 100 {
				binary.BigEndian.PutUint32(v[12+4*i:], 1<<16|0xffff)
			}
			return [][]byte{chunkOf(sack, 0, v)}
		},
	}) {
		t.Run(name, func(t *testing.T) {
			runAttack(t, func(s *fixture) {
				probe := s.newDataProbe()
				eve := s.join(victims, "eve")
				a := s.association(eve)
				for i := range uint32(5000) {
					if a.send(packet(a, i)...) != nil {
						break
					}
					time.Sleep(time.Millisecond)
					if i%50 == 0 {
						probe.send()
					}
					probe.receive()
				}
				for range 100 {
					time.Sleep(10 * time.Millisecond)
					probe.receive()
				}
				probe.verify()
				s.wantLeft(eve)
				if name != "all streams" { // that case hits rtc.maxClientChannels immediately
					s.wantRefused("chunk", 100)
				}
			})
		})
	}
}
