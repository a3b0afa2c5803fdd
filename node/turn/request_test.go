package turn

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"

	"maille/bench/sim"
)

// rawClient sends individual TURN requests from its own UDP socket.
type rawClient struct {
	t        *testing.T
	conn     net.PacketConn
	username string
	nonce    stun.Nonce
	last     *stun.Message // the most recent response
}

func (w *fixture) rawClient(username string) *rawClient {
	return &rawClient{t: w.t, conn: must(w.client().ListenPacket("udp", "0.0.0.0:0"))(w.t), username: username}
}

// code sends a request and returns its error code: 0 on success, or -1 if there was no response.
func (a *rawClient) code(method stun.Method, attrs ...stun.Setter) int {
	for {
		m := a.request(method, attrs...)
		if m == nil {
			return -1
		}
		var e stun.ErrorCodeAttribute
		if e.GetFrom(m) != nil {
			return 0
		}
		first := a.nonce == nil
		if e.Code != stun.CodeUnauthorized || !first || a.nonce.GetFrom(m) != nil {
			return int(e.Code)
		}
	}
}

func (a *rawClient) request(method stun.Method, attrs ...stun.Setter) *stun.Message {
	all := append([]stun.Setter{stun.TransactionID, stun.NewType(method, stun.ClassRequest)}, attrs...)
	if a.nonce != nil {
		all = append(all, stun.NewUsername(a.username), stun.NewRealm(realm), a.nonce, stun.MessageIntegrity(turn.GenerateAuthKey(a.username, realm, "pass")))
	}
	a.send(stun.MustBuild(all...).Raw)
	b := a.receive()
	if b == nil {
		return nil
	}
	m := &stun.Message{Raw: b}
	if err := m.Decode(); err != nil {
		a.t.Fatal(err)
	}
	a.last = m
	return m
}

func (a *rawClient) send(b []byte) {
	if _, err := a.conn.WriteTo(b, &net.UDPAddr{IP: net.ParseIP(nodeIP), Port: 3478}); err != nil {
		a.t.Fatal(err)
	}
}

func (a *rawClient) receive() []byte {
	_ = a.conn.SetReadDeadline(time.Now().Add(time.Second))
	b := make([]byte, 1500)
	n, _, err := a.conn.ReadFrom(b)
	if err != nil {
		return nil
	}
	return b[:n]
}

var overUDP = stun.RawAttribute{Type: stun.AttrRequestedTransport, Value: []byte{17, 0, 0, 0}}

func (a *rawClient) allocate() int { return a.code(stun.MethodAllocate, overUDP) }

func lifetime(s uint32) stun.Setter {
	return stun.RawAttribute{Type: stun.AttrLifetime, Value: binary.BigEndian.AppendUint32(nil, s)}
}

// peerAt encodes an XOR-PEER-ADDRESS attribute.
type peerAt netip.AddrPort

func (p peerAt) AddTo(m *stun.Message) error {
	at := netip.AddrPort(p)
	return stun.XORMappedAddress{IP: at.Addr().AsSlice(), Port: int(at.Port())}.AddToAs(m, stun.AttrXORPeerAddress)
}

func number(n uint16) stun.Setter {
	return stun.RawAttribute{Type: stun.AttrChannelNumber, Value: append(binary.BigEndian.AppendUint16(nil, n), 0, 0)}
}

// Permissions, channels and datagrams are allowed only for the node's own media addresses.
func TestOtherPeersAreRefused(t *testing.T) {
	withFixture(t, func(w *fixture) {
		other := w.net.Host("other", "paris", "10.0.0.9")
		stray := make(chan string, 10)
		for at, host := range map[string]*sim.Host{"10.0.0.9:7882": other, nodeIP + ":7883": w.node} {
			conn := must(host.ListenPacket("udp", at))(t)
			defer conn.Close()
			go func() {
				if _, _, err := conn.ReadFrom(make([]byte, 1500)); err == nil {
					stray <- at
				}
			}()
		}
		a := w.rawClient("ann")
		defer a.conn.Close()
		if code := a.allocate(); code != 0 {
			t.Fatal("allocate", code)
		}
		for i, c := range []struct {
			to                  string
			permission, channel int
		}{
			{"10.0.0.9:7882", 403, 403},
			{"127.0.0.1:7882", 403, 403},
			{"[::1]:7882", 443, 443},
			{nodeIP + ":7883", 0, 403}, // a permission covers all ports
			{nodeIP + ":7882", 0, 0},
		} {
			at := peerAt(netip.MustParseAddrPort(c.to))
			if code := a.code(stun.MethodCreatePermission, at); code != c.permission {
				t.Errorf("permission for %s: error %d, want %d", c.to, code, c.permission)
			}
			channel := 0x4000 + uint16(i)
			if code := a.code(stun.MethodChannelBind, number(channel), at); code != c.channel {
				t.Errorf("channel to %s: error %d, want %d", c.to, code, c.channel)
			}
			a.send(stun.MustBuild(stun.TransactionID, stun.NewType(stun.MethodSend, stun.ClassIndication), at, stun.RawAttribute{Type: stun.AttrData, Value: []byte("?")}).Raw)
			a.send(append(appendHeader(nil, channel, 1), '?'))
			want := 0
			if c.channel == 0 {
				want = 2
			}
			got := 0
			for a.receive() != nil {
				got++
			}
			if got != want {
				t.Errorf("%s answers %d times, want %d", c.to, got, want)
			}
		}
		select {
		case at := <-stray:
			t.Errorf("a datagram went to %s", at)
		default:
		}
		if n := w.refused()["peer"]; n != 6 {
			t.Errorf("%d refusals of peers, want 6", n)
		}
	})
}

func TestCredentials(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.expired["late"] = true
		for who, want := range map[string]int{"nobody": 401, "late": 401, "ann": 0} {
			a := w.rawClient(who)
			defer a.conn.Close()
			if code := a.allocate(); code != want {
				t.Errorf("%s: error %d, want %d", who, code, want)
			}
			if who != "ann" {
				continue
			}
			w.mu.Lock()
			w.expired["ann"] = true
			w.mu.Unlock()
			if code := a.code(stun.MethodRefresh, lifetime(600)); code != 0 {
				t.Errorf("refresh failed after the password expired: error %d", code)
			}
			if code := a.code(stun.MethodRefresh, lifetime(0)); code != 0 {
				t.Errorf("deallocate: error %d", code)
			}
			if code := a.allocate(); code != 401 {
				t.Errorf("an expired password makes an allocation: error %d", code)
			}
		}
		if n := w.refused()["credential"]; n != 3 {
			t.Errorf("%d credentials refused, want 3", n)
		}
	})
}

// Some clients request an even port (RFC 8656 section 18.6), an RTP convention from before RTP and RTCP shared a port.
func TestEvenPort(t *testing.T) {
	withFixture(t, func(w *fixture) {
		for range 2 { // simulated hosts assign ports sequentially, so one could be even by chance
			a := w.rawClient("ann")
			defer a.conn.Close()
			even := stun.RawAttribute{Type: stun.AttrEvenPort, Value: []byte{0}}
			if code := a.code(stun.MethodAllocate, overUDP, even); code != 0 {
				t.Fatalf("error %d", code)
			}
			var relayed stun.XORMappedAddress
			if err := relayed.GetFromAs(a.last, stun.AttrXORRelayedAddress); err != nil || relayed.Port%2 != 0 {
				t.Errorf("relayed address %v, %v", relayed, err)
			}
		}
	})
}

func TestAllocationsAreBounded(t *testing.T) {
	withFixture(t, func(w *fixture) {
		var all []*rawClient
		for i := range maxPerParticipant + 1 {
			a := w.rawClient("ann")
			defer a.conn.Close()
			want := 0
			if i == maxPerParticipant {
				want = 486
			}
			if code := a.allocate(); code != want {
				t.Fatalf("allocation %d: error %d, want %d", i+1, code, want)
			}
			all = append(all, a)
		}
		bob := w.rawClient("bob")
		defer bob.conn.Close()
		if code := bob.allocate(); code != 0 {
			t.Errorf("ann's allocations count against bob: error %d", code)
		}
		if code := all[0].code(stun.MethodRefresh, lifetime(0)); code != 0 {
			t.Fatal("refresh", code)
		}
		last := all[maxPerParticipant]
		if code := last.allocate(); code != 0 {
			t.Errorf("a released allocation still counts: error %d", code)
		}
		if n := w.server.Stats().Failures; n != 0 {
			t.Errorf("a participant's quota counts as %d failures of the node", n)
		}
		w.server.quota.mu.Lock()
		w.server.quota.total += maxAllocations
		w.server.quota.mu.Unlock()
		eve := w.rawClient("eve")
		defer eve.conn.Close()
		if code := eve.allocate(); code != 508 {
			t.Errorf("beyond all allocations: error %d, want 508", code)
		}
		if n := w.server.Stats().Failures; n != 1 {
			t.Errorf("beyond all allocations: %d failures", n)
		}
		w.server.quota.mu.Lock()
		w.server.quota.total -= maxAllocations
		w.server.quota.mu.Unlock()
	})
}

// Traffic above the per-participant rate limit is dropped.
func TestRateIsBounded(t *testing.T) {
	withFixture(t, func(w *fixture) {
		a := w.rawClient("ann")
		defer a.conn.Close()
		if a.allocate() != 0 || a.code(stun.MethodChannelBind, number(0x4000), peerAt(mediaAddr)) != 0 {
			t.Fatal("no channel")
		}
		const size = 1000
		b := append(appendHeader(nil, 0x4000, size), make([]byte, size)...)
		for range 2 * sendRate / size {
			a.send(b)
			time.Sleep(time.Microsecond)
		}
		st, refused := w.server.Stats(), w.refused()
		if st.In < sendRate-size || st.In > sendRate+sendRate/50 || refused["rate"] < sendRate/size*9/10 {
			t.Errorf("%d bytes relayed, want %d; refused %v", st.In, sendRate, refused)
		}
	})
}

// Connections that have an allocation do not count against the per-address limit.
func TestManyClientsBehindOneAddress(t *testing.T) {
	withFixture(t, func(w *fixture) {
		office := w.client()
		for i := range maxConnectionsPerIP + 10 {
			conn := must(office.DialContext(w.t.Context(), "tcp", nodeIP+":3478"))(w.t)
			defer conn.Close()
			a := &rawClient{t: w.t, conn: turn.NewSTUNConn(conn), username: fmt.Sprint("participant-", i)}
			if code := a.allocate(); code != 0 {
				w.t.Fatalf("participant %d: code %d", i, code)
			}
		}
	})
}
