package icelite

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"go.uber.org/goleak"

	"maille/node/limits/rejection"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a responder with one session and a manual clock. It is the session's Handler.
type fixture struct {
	*Responder
	session *Session
	now     int64
	refused rejection.Counts

	mu       sync.Mutex // guards the fields below
	sent     []sent
	received []string
}

type sent struct {
	b  []byte
	to netip.AddrPort
}

func newFixture() *fixture {
	f := new(fixture)
	f.Responder = NewResponder(Config{Now: func() int64 { return f.now }, Refused: &f.refused, Send: func(b []byte, to netip.AddrPort, _ netip.Addr) {
		locked(&f.mu, func() { f.sent = append(f.sent, sent{slices.Clone(b), to}) })
	}})
	f.session = f.NewSession(f, nil)
	return f
}

func locked(mu *sync.Mutex, f func()) {
	mu.Lock()
	defer mu.Unlock()
	f()
}

func (f *fixture) Changed() {}

func (f *fixture) Receive(b []byte, _ Path) {
	locked(&f.mu, func() { f.received = append(f.received, string(b)) })
}

func at(port int) Path {
	return Path{Remote: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.9"), uint16(port))}
}

var nominate = stun.RawAttribute{Type: stun.AttrUseCandidate}

func priority(n byte) stun.Setter {
	return stun.RawAttribute{Type: stun.AttrPriority, Value: []byte{110, 0, n, 255}}
}

func checkFor(s *Session, more ...stun.Setter) []byte {
	ufrag, password := s.Credentials()
	return stun.MustBuild(slices.Concat([]stun.Setter{stun.TransactionID, stun.BindingRequest, stun.NewUsername(ufrag + ":theirs")}, more,
		[]stun.Setter{stun.NewShortTermIntegrity(password)})...).Raw
}

// exchange passes a datagram to the responder, and returns its response or nil.
func (f *fixture) exchange(b []byte, on Path) *stun.Message {
	f.sent = nil
	if f.Take(b, on); len(f.sent) != 1 || f.sent[0].to != on.Remote {
		return nil
	}
	m := &stun.Message{Raw: f.sent[0].b}
	if m.Decode() != nil {
		return nil
	}
	return m
}

// destination returns the port that the session sends to, or 0.
func (f *fixture) destination() int {
	f.sent = nil
	if f.session.Write([]byte{23}); f.sent == nil {
		return 0
	}
	return int(f.sent[0].to.Port())
}

func TestCheckIsAnswered(t *testing.T) {
	for _, from := range []string{"192.0.2.1:9", "[2001:db8::1]:9"} {
		f, on := newFixture(), Path{Remote: netip.MustParseAddrPort(from)}
		check := checkFor(f.session)
		m := f.exchange(check, on)
		if m == nil {
			t.Fatal("no response")
		}
		_, password := f.session.Credentials()
		var mapped stun.XORMappedAddress
		if err := m.Check(stun.NewShortTermIntegrity(password), stun.Fingerprint); err != nil || mapped.GetFrom(m) != nil {
			t.Fatalf("%v: %v", m, err)
		}
		if m.Type != stun.BindingSuccess || mapped.String() != from || !slices.Equal(m.TransactionID[:], check[8:20]) {
			t.Errorf("%v, mapped to %v", m, mapped)
		}
	}
}

func TestUnauthenticatedDatagramsAreIgnored(t *testing.T) {
	f := newFixture()
	ufrag, password := f.session.Credentials()
	user, key := stun.NewUsername(ufrag+":theirs"), stun.NewShortTermIntegrity(password)
	for name, b := range map[string][]byte{
		"wrong password":    stun.MustBuild(stun.BindingRequest, user, stun.NewShortTermIntegrity("guess")).Raw,
		"no password":       stun.MustBuild(stun.BindingRequest, user).Raw,
		"unknown session":   stun.MustBuild(stun.BindingRequest, stun.NewUsername("other:theirs"), key).Raw,
		"unsigned username": stun.MustBuild(stun.BindingRequest, key, user).Raw,
		"response":          stun.MustBuild(stun.BindingSuccess, user, key).Raw,
		"indication":        stun.MustBuild(stun.NewType(stun.MethodBinding, stun.ClassIndication)).Raw,
		"DTLS":              {22, 0xfe, 0xfd},
		"empty":             {},
	} {
		if f.exchange(b, at(1)); f.sent != nil || f.received != nil || f.destination() != 0 {
			t.Errorf("%s: sent %v, received %q", name, f.sent, f.received)
		}
	}
	if f.exchange(checkFor(f.session), Path{Remote: netip.MustParseAddrPort("127.0.0.1:9")}) != nil {
		t.Error("a loopback address was answered")
	}
}

func TestPathSelection(t *testing.T) {
	f := newFixture()
	unsigned := append(checkFor(f.session), 0, byte(stun.AttrUseCandidate), 0, 0)
	binary.BigEndian.PutUint16(unsigned[2:], uint16(len(unsigned)-20))
	for _, step := range []struct {
		name       string
		b          []byte
		from, want int
	}{
		{"first check", checkFor(f.session), 1, 1},
		{"second check", checkFor(f.session), 2, 1},
		{"data from an unchecked address", []byte{22}, 3, 1},
		{"unauthenticated data", []byte{22}, 2, 1},
		{"nomination after the signature", unsigned, 2, 1},
		{"nomination", checkFor(f.session, nominate, priority(5)), 2, 2},
		{"nomination with a lower priority", checkFor(f.session, nominate, priority(4)), 4, 2},
		{"nomination with a higher priority", checkFor(f.session, nominate, priority(6)), 5, 5},
	} {
		if f.Take(step.b, at(step.from)); f.destination() != step.want {
			t.Fatalf("%s: sending to port %d, want %d", step.name, f.destination(), step.want)
		}
	}
	if f.session.Used(at(3), f.now); f.destination() != 5 {
		t.Error("traffic selected an unchecked path")
	}
	if f.session.Used(at(4), f.now); f.destination() != 4 {
		t.Error("traffic did not select a checked path")
	}
	if len(f.received) != 1 {
		t.Errorf("received %q", f.received)
	}
}

func TestControlledClientIsToldToControl(t *testing.T) {
	f := newFixture()
	m := f.exchange(checkFor(f.session, stun.RawAttribute{Type: stun.AttrICEControlled, Value: make([]byte, 8)}), at(1))
	var code stun.ErrorCodeAttribute
	if m == nil || code.GetFrom(m) != nil || code.Code != stun.CodeRoleConflict || f.destination() != 0 {
		t.Errorf("response %v, sending to port %d", m, f.destination())
	}
}

func TestConsentExpires(t *testing.T) {
	f := newFixture()
	check := checkFor(f.session, nominate)
	f.Take(check, at(1))
	expire := func(want State, after time.Duration) {
		t.Helper()
		before := f.now
		f.now = f.session.Expire(f.now)
		f.Take([]byte{23}, at(1)) // unauthenticated data gives no consent
		if f.session.Expire(f.now); f.session.Status().State != want || time.Duration(f.now-before) != after {
			t.Fatalf("%+v after %v", f.session.Status(), time.Duration(f.now-before))
		}
	}
	expire(Disconnected, DisconnectedTimeout)
	f.Take(check, at(1))
	expire(Disconnected, DisconnectedTimeout)
	f.session.Used(at(1), f.now)
	expire(Disconnected, DisconnectedTimeout)
	expire(Failed, FailedTimeout)
	if f.session.Used(at(1), f.now); f.exchange(check, at(1)) != nil || f.destination() != 0 || f.Len() != 0 {
		t.Errorf("a failed session is still in use: %+v", f.session.Status())
	}
	f.session.Restart()
	if f.Take(checkFor(f.session), at(3)); f.session.Status().State != Connected || f.destination() != 3 {
		t.Errorf("after a restart: %+v", f.session.Status())
	}
}

func TestRestart(t *testing.T) {
	f := newFixture()
	old := checkFor(f.session, nominate)
	f.Take(old, at(1))
	f.session.Restart()
	if f.exchange(old, at(2)) != nil || f.destination() != 1 {
		t.Errorf("the old credentials work, or the old path does not: %+v", f.session.Status())
	}
	if f.Take(checkFor(f.session), at(2)); f.destination() != 2 {
		t.Errorf("sending to port %d", f.destination())
	}
}

func TestExpectedUsername(t *testing.T) {
	f := newFixture()
	s := f.session
	answered := func() bool { return f.exchange(checkFor(s), at(1)) != nil } // with the fragment "theirs"
	s.Expect("former")
	if answered() {
		t.Error("a check from another ICE session was answered")
	}
	s.Restart()
	if !answered() {
		t.Error("a check that precedes the client's description was ignored")
	}
	s.Expect("theirs")
	if !answered() {
		t.Error("a check with the expected fragment was ignored")
	}
}

func TestAddressesAreLimited(t *testing.T) {
	f := newFixture()
	other := f.NewSession(f, nil)
	admits := func(s *Session, port int) bool { return f.exchange(checkFor(s), at(port)) != nil }
	for port := range maxAddresses {
		if !admits(f.session, port) {
			t.Fatalf("address %d is refused", port)
		}
	}
	switch {
	case admits(f.session, 1000):
		t.Error("one too many is admitted")
	case !admits(f.session, 3):
		t.Error("a known one is refused")
	case !admits(other, 1000):
		t.Error("the limit affects another session")
	}
	f.now += int64(addressWindow + time.Second)
	if !admits(f.session, 1000) {
		t.Error("a new one is refused in the next window")
	}
	for port := range 2 * maxAddresses {
		admits(f.session, 2000+port)
	}
	if !admits(f.session, 3) {
		t.Error("one in use since the last window is refused")
	}
	other.Close()
	if f.Take([]byte{22}, at(1000)); len(f.received) != 1 {
		t.Error("a session took away an address that had moved to another")
	}
	if f.session.Close(); f.Len() != 0 {
		t.Error("a session is kept beyond its end")
	}
}

func TestClientAddress(t *testing.T) {
	for ip, want := range map[string]bool{
		"192.0.2.1": true, "10.1.2.3": true, "2001:db8::1": true, "fe80::1": true,
		"127.0.0.1": false, "::1": false, "::ffff:127.0.0.1": false, "0.0.0.0": false, "::": false,
		"169.254.169.254": false, "::ffff:169.254.169.254": false, "224.0.0.251": false, "ff02::fb": false,
		"255.255.255.255": false,
	} {
		if got := clientAddress(netip.MustParseAddr(ip), false); got != want {
			t.Errorf("%s: %v", ip, got)
		}
	}
	if !clientAddress(netip.MustParseAddr("127.0.0.1"), true) {
		t.Error("loopback refused where it is allowed")
	}
}

// FuzzTake checks that nothing is sent to a client that does not know the password.
func FuzzTake(f *testing.F) {
	f.Add(checkFor(newFixture().session, nominate))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		w := newFixture()
		w.byUfrag["a"] = w.session
		if w.Take(b, at(1)); w.sent != nil || w.received != nil {
			t.Errorf("sent %v, received %q", w.sent, w.received)
		}
	})
}

func BenchmarkConsentCheck(b *testing.B) {
	f := newFixture()
	f.cfg.Send = func([]byte, netip.AddrPort, netip.Addr) {}
	check, on := checkFor(f.session, nominate), at(1)
	b.ReportAllocs()
	for b.Loop() {
		f.Take(check, on)
	}
}
