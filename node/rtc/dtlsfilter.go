package rtc

import (
	"encoding/hex"
	"errors"
	"strings"
	"sync"

	"github.com/pion/dtls/v3/pkg/crypto/prf"
	"github.com/pion/dtls/v3/pkg/protocol/handshake"

	"maille/node/guard"
	"maille/node/rtc/budget"
)

// errChunks is the reason for closing a client that keeps exceeding the SCTP limits.
var errChunks = errors.New("rtc: client exceeded the SCTP limits")

// dtlsFilter inspects one peer's DTLS records between ICE and pion, and drops those that cost more than budget.SCTP
// allows. pion has no hook for this between DTLS and SCTP, and it only accepts a custom cipher suite under an ID that
// it does not implement itself. The filter therefore decrypts each record a second time, with the keys that pion writes
// to its key log. The keys stay in memory. Application data is dropped until the keys are known, since a client may not
// send any before then.
type dtlsFilter struct {
	peer *Peer

	mu           sync.Mutex // guards all below
	sctp         budget.SCTP
	handshakes   budget.Handshakes
	hello        hello    // the ServerHello, from whichever side is the server
	in, out      *records // nil before the handshake is done
	clientClosed bool     // the client closed the connection
}

func newDTLSFilter(p *Peer) *dtlsFilter {
	return &dtlsFilter{peer: p, sctp: budget.SCTP{Window: sctpReceive}}
}

// serverHello is called with the node's own ServerHello when the node is the DTLS server. It returns the message
// unchanged.
func (f *dtlsFilter) serverHello(m handshake.MessageServerHello) handshake.Message {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peer.do(func() { f.hello = helloOf(&m, true) })
	return &m
}

// readHello extracts the ServerHello from a handshake record when the client is the DTLS server. Like pion, it uses the
// first one. If pion were to use a different one, the filter would drop all data.
func (f *dtlsFilter) readHello(rec []byte) {
	if f.hello.received || rec[0] != typeHandshake || epoch(rec) != 0 {
		return
	}
	var h handshake.Header
	var m handshake.MessageServerHello
	b := rec[recordHeader:]
	if h.Unmarshal(b) != nil || h.Type != handshake.TypeServerHello || h.FragmentLength != h.Length || len(b) < handshake.HeaderLength+int(h.Length) {
		return
	}
	if m.Unmarshal(b[handshake.HeaderLength:][:h.Length]) == nil {
		f.hello = helloOf(&m, false)
	}
}

// Write receives a line of the key log: "CLIENT_RANDOM <hex> <hex>\n". pion writes it before the client can send media.
func (f *dtlsFilter) Write(line []byte) (int, error) {
	f.peer.do(func() { f.setKeys(line) })
	return len(line), nil
}

func (f *dtlsFilter) setKeys(line []byte) {
	words := strings.Fields(string(line))
	if len(words) != 3 || words[0] != "CLIENT_RANDOM" {
		return
	}
	client, err := hex.DecodeString(words[1])
	secret, err2 := hex.DecodeString(words[2])
	if errors.Join(err, err2) != nil {
		return
	}
	var h hello
	locked(&f.mu, func() {
		h = f.hello
		size, hash := h.suiteParams()
		if k, err := prf.GenerateEncryptionKeys(secret, client, h.random[:], 0, size, saltBytes, hash); err == nil {
			f.in, f.out = newRecords(k.ClientWriteKey, k.ClientWriteIV), newRecords(k.ServerWriteKey, k.ServerWriteIV)
			if !h.own {
				f.in, f.out = f.out, f.in
			}
		}
	})
	if h.profile == 0 {
		return
	}
	material, err := h.srtpKeys(secret, client)
	if err == nil {
		err = f.peer.media.SetKeys(h.profile, material, h.own)
	}
	if err != nil {
		f.peer.log.Warn("cannot set up SRTP keys", "err", err)
	}
}

// passes reports whether a DTLS datagram from the client may be passed to pion. Only authenticated records count
// against the client's limits. Unauthenticated application data is dropped, and handshake records are left for pion to
// validate.
func (f *dtlsFilter) passes(b []byte) bool {
	now := f.peer.engine.now()
	var v budget.Verdict
	var why guard.Reason
	var clientClosed bool
	locked(&f.mu, func() {
		v, why = f.inspect(b, now)
		clientClosed = f.clientClosed
	})
	if clientClosed && !f.peer.associated() {
		f.peer.startClose(ErrLost) // if there is an SCTP association, its OnClose does this; see NewPeer
	}
	if v == budget.Pass {
		return true
	}
	f.peer.refuse(why)
	if v == budget.End {
		f.peer.startClose(errChunks)
	}
	return false
}

func (f *dtlsFilter) inspect(b []byte, now int64) (budget.Verdict, guard.Reason) {
	for len(b) > 0 {
		rec, rest, ok := split(b)
		if !ok || rec[0] > typeData {
			return budget.Drop, guard.Packet
		}
		b = rest
		if rec[0] != typeData {
			if f.in != nil && stray(rec) {
				return budget.Drop, guard.Packet
			}
			if !f.handshakes.Take(rec[0] == typeAlert, now) {
				return budget.Drop, guard.Record
			}
			f.readHello(rec)
			f.clientClosed = f.clientClosed || f.endsConnection(rec)
			continue
		}
		p, ok := f.in.open(rec)
		if !ok {
			return budget.Drop, guard.Packet
		}
		if f.hello.own {
			f.handshakes.Done() // application data proves that the client received the server's last flight
		}
		if v := f.sctp.In(p, now); v != budget.Pass {
			return v, guard.Chunk
		}
	}
	return budget.Pass, 0
}

// stray reports whether a plaintext record must be dropped now that the keys are known. Anyone can forge such a record,
// and pion would close the connection on an alert or on a record that it cannot parse. Handshake records are allowed
// because the last flight may be retransmitted.
func stray(rec []byte) bool {
	again := rec[0] == typeHandshake || rec[0] == typeChangeCipher && len(rec) == recordHeader+1 && rec[recordHeader] == 1
	return epoch(rec) == 0 && !again
}

// endsConnection reports whether a record is an alert that closes the connection (RFC 5246 section 7.2).
func (f *dtlsFilter) endsConnection(rec []byte) bool {
	const fatal, closeNotify = 2, 0
	if rec[0] != typeAlert {
		return false
	}
	p, ok := f.in.open(rec)
	return ok && len(p) == 2 && (p[0] == fatal || p[1] == closeNotify)
}

// sent inspects an outgoing datagram for SCTP acknowledgements.
func (f *dtlsFilter) sent(b []byte) {
	// The longest SACK has 64 gap blocks.
	const longest = recordHeader + nonceBytes + tagBytes + 12 + 16 + 4*64
	if len(b) == 0 || b[0] != typeData || len(b) > longest {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hello.received && !f.hello.own {
		f.handshakes.Done() // the node sends data only once it has received the DTLS server's last flight
	}
	if f.sctp.Idle() {
		return
	}
	if rec, _, ok := split(b); ok {
		if p, ok := f.out.open(rec); ok {
			f.sctp.Out(p)
		}
	}
}

// read is called with the size of each message that was read from a channel.
func (f *dtlsFilter) read(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sctp.Read(n)
}
