package sip

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"maille/bench/sim"
	"maille/node/config"
	"maille/node/feature"
	adminpb "maille/proto/admin"
)

const registrarAddr = "10.2.0.1:5060"

// withLines replaces the trunks with lines that have the user names 901, 902 and so on.
func withLines(changes ...func(*config.SIPTrunk)) func(*feature.Deps) {
	return func(d *feature.Deps) {
		d.Problems, d.Config.SIP.Trunks = func(func() []*adminpb.Problem) {}, nil
		for i, change := range changes {
			t := config.SIPTrunk{Name: fmt.Sprint("line", i+1), Register: &config.SIPRegistration{
				Registrar: registrarAddr, Username: fmt.Sprint(901 + i), AuthUsername: "customer", Password: "secret", Transport: "udp", ExpiresS: 300,
			}}
			change(&t)
			d.Config.SIP.Trunks = append(d.Config.SIP.Trunks, t)
		}
	}
}

func defaultLine(*config.SIPTrunk) {}

// setZone replaces the resolver before the first REGISTER. A line takes the lock before it resolves a name.
func (s *stage) setZone(z zone) {
	s.node.Service.mu.Lock()
	defer s.node.Service.mu.Unlock()
	s.node.resolver = z
}

// registrar answers REGISTER and OPTIONS. Its peer receives all other messages.
type registrar struct {
	*peer
	mu sync.Mutex // guards the fields below
	registrarState
}

type registrarState struct {
	password, nat, deafTo string // nat is the source address to report; deafTo is an IP address
	minExpiry, maxExpiry  int
	bindings              map[string]time.Time // expiry by Contact URI
	last                  message              // the latest REGISTER
	cseq                  map[string]uint32    // by Call-ID
	accepted, wrong       int
	probes                int
	// single keeps only the newest Contact, and removes it on any unregistration.
	single bool
}

func (s *stage) registrar(transport, addr string) *registrar {
	socket := s.peer(transport, addr)
	r := &registrar{peer: &peer{t: s.t, transport: transport, addr: addr, packets: socket.packets, inbox: make(chan message, 100)}}
	r.registrarState = registrarState{password: "secret", maxExpiry: 3600, bindings: map[string]time.Time{}, cseq: map[string]uint32{}}
	stop := make(chan struct{})
	s.t.Cleanup(func() { close(stop) })
	go func() {
		for {
			select {
			case m := <-socket.inbox:
				r.with(func() { r.handle(m) })
			case <-stop:
				return
			}
		}
	}()
	return r
}

func (r *registrar) with(fn func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fn()
}

func (r *registrar) handle(m message) {
	method := m.CSeq().MethodName
	if !isRequest(m) || method != sip.REGISTER && method != sip.OPTIONS {
		r.inbox <- m
		return
	}
	if m.Via().Host == r.deafTo {
		return
	}
	if host, port, ok := strings.Cut(r.nat, ":"); ok {
		m.Via().Params.Add("received", host)
		m.Via().Params.Add("rport", port)
	}
	if method == sip.OPTIONS {
		r.probes++
		r.respond(m, 200)
		return
	}
	if id, seq := m.header("Call-ID"), m.CSeq().SeqNo; seq <= r.cseq[id] {
		r.respond(m, 500)
		return
	}
	r.last, r.cseq[m.header("Call-ID")] = m, m.CSeq().SeqNo
	var expiry int
	_, _ = fmt.Sscan(m.header("Expires"), &expiry)
	switch contact := m.Message.(*sip.Request).Contact().Address.String(); {
	case !r.authenticated(m):
		r.respond(m, 401, `WWW-Authenticate: Digest realm="operator", nonce="`+fmt.Sprint(m.CSeq().SeqNo)+`"`)
	case expiry > 0 && expiry < r.minExpiry:
		r.respond(m, 423, fmt.Sprint("Min-Expires: ", r.minExpiry))
	default:
		expiry = min(expiry, r.maxExpiry)
		r.accepted++
		if r.single {
			clear(r.bindings)
		}
		r.bindings[contact] = time.Now().Add(time.Duration(expiry) * time.Second)
		r.respond(m, 200, fmt.Sprintf("Contact: <sip:desk@192.0.2.9>;expires=3000, <%s>;expires=%d", contact, expiry))
	}
}

func (r *registrar) authenticated(m message) bool {
	got, err := digest.ParseCredentials(m.header("Authorization"))
	if err != nil {
		return false
	}
	want, _ := digest.Digest(&digest.Challenge{Realm: "operator", Nonce: got.Nonce}, digest.Options{
		Method: "REGISTER", URI: m.uri(), Username: "customer", Password: r.password,
	})
	if want.Response != got.Response {
		r.wrong++
	}
	return want.Response == got.Response
}

// after returns a copy of the state after d. Its bindings are those that have not expired.
func (r *registrar) after(d time.Duration) (state registrarState) {
	time.Sleep(d)
	r.with(func() {
		maps.DeleteFunc(r.bindings, func(_ string, expiry time.Time) bool { return !expiry.After(time.Now()) })
		state = r.registrarState
		state.bindings = maps.Clone(r.bindings)
	})
	return state
}

// wantBindings checks the beginnings of the registered Contacts after d, and returns the Contacts.
func (r *registrar) wantBindings(d time.Duration, want ...string) []string {
	r.t.Helper()
	got := slices.Sorted(maps.Keys(r.after(d).bindings))
	if !slices.EqualFunc(got, want, func(got, want string) bool { return strings.HasPrefix(got, "sip:"+want) }) {
		r.t.Fatalf("the bindings are %q, want %q", got, want)
	}
	return got
}

// runLine runs test with three nodes that have the same line: a at 10.0.0.1, b at 10.0.0.2 and c at 10.0.0.3.
func runLine(t *testing.T, test func(t *testing.T, s *stage, r *registrar, nodes []*testNode)) {
	synctest.Test(t, func(t *testing.T) {
		s := &stage{fixture: newFixture(t), hosts: map[string]*sim.Host{}}
		t.Cleanup(func() { time.Sleep(time.Minute) }) // let sipgo's transaction timers expire
		r := s.registrar("UDP", registrarAddr)
		var nodes []*testNode
		for _, name := range []string{"a", "b", "c"} {
			nodes = append(nodes, s.start(name, withPorts, withLines(defaultLine)))
		}
		test(t, s, r, nodes)
	})
}

func TestLineFollowsGrantedExpiry(t *testing.T) {
	for _, transport := range []string{"UDP", "TCP", "TLS"} {
		runStage(t, func(t *testing.T, s *stage) {
			s.setZone(zone{trunkName: {"10.2.0.1"}})
			r := s.registrar(transport, fmt.Sprint("10.2.0.1:", sip.DefaultPort(transport)))
			r.with(func() { r.minExpiry, r.maxExpiry = 600, 60 })
			for range 40 {
				r.wantBindings(5*time.Second, "901@10.0.0.1:")
			}
			got := r.after(0)
			if got.accepted != 7 || !s.node.Stats().Lines["line1"].Registered || !s.node.logged("SIP line registered") {
				t.Errorf("%s: %d registrations in 200 s, want one every 30 s; log:\n%s", transport, got.accepted, &s.node.log)
			}
			if !strings.HasPrefix(got.last.uri(), "sip:example.org") || !strings.HasPrefix(got.last.header("Route"), "<sip:"+trunkName+";") {
				t.Errorf("%s: not routed through the proxy:\n%s", transport, got.last)
			}
			wantHeaders(t, got.last, "To", "<sip:901@example.org>", "Expires", "600")
			s.node.Leave()
			r.wantBindings(0)
		}, withLines(func(t *config.SIPTrunk) {
			t.Register.Registrar, t.Register.Proxy, t.Register.Transport = "example.org", trunkName, strings.ToLower(transport)
		}))
	}
}

func TestLineBehindNAT(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		r := s.registrar("UDP", registrarAddr)
		r.with(func() { r.nat = "203.0.113.7:40000" })
		r.wantBindings(3*time.Second, "901@203.0.113.7:40000")
		if before, after := r.after(0), r.after(time.Minute); after.probes != 3 || after.accepted != before.accepted {
			t.Errorf("%d keep-alives and %d registrations in a minute", after.probes, after.accepted-before.accepted)
		}
		r.with(func() { r.nat = "203.0.113.8:40001" })
		r.wantBindings(21*time.Second, "901@203.0.113.8:40001")
	}, withLines(defaultLine))
}

func TestLineStaysWithItsServer(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		s.setZone(zone{"_sip._udp.example.org": {"a:5060", "b:5060"}, "a": {"10.2.0.1"}, "b": {"10.2.0.2"}})
		first, second := s.registrar("UDP", registrarAddr), s.registrar("UDP", "10.2.0.2:5060")
		first.with(func() { first.deafTo = "10.0.0.1" })
		second.wantBindings(10*time.Second, "901@")
		first.with(func() { first.deafTo = "" })
		first.wantBindings(5 * time.Minute)
		second.with(func() { second.deafTo = "10.0.0.1" })
		first.wantBindings(35*time.Second, "901@") // long before the next refresh
	}, withLines(func(t *config.SIPTrunk) { t.Register.Registrar = "example.org" }))
}

func TestCallsOnLines(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		r := s.registrar("UDP", registrarAddr)
		contacts := r.wantBindings(3*time.Second, "901@", "902@")
		invite := func(from *peer, uri, to string) *leg {
			l := newLeg()
			l.to, l.cseq = "<sip:"+to+"@example.org>", 1
			from.write(from.format("INVITE "+uri+" SIP/2.0", "Via: SIP/2.0/UDP "+from.addr+";branch=z9hG4bK"+l.callID,
				"From: "+l.from, "To: "+l.to, "Call-ID: "+l.callID, "CSeq: 1 INVITE", pcmuSDP))
			return l
		}
		for _, tt := range []struct{ uri, to, want string }{
			{contacts[0], "+33123456701", "line1 +33123456701"},
			{contacts[1], "+33123456702", "line2 +33123456702"},
			{contacts[1], "902", "line2 +33123456702"},
			{"sip:902@10.0.0.1", "902", "line2 +33123456702"},
			{strings.Replace(contacts[0], "901@", "+33123456702@", 1), "901", "line1 +33123456702"},
		} {
			l := invite(r.peer, tt.uri, tt.to)
			l.to = r.expect("200").header("To")
			r.send(l, "ACK")
			s.wantCalls(1)
			s.node.Service.mu.Lock()
			for _, c := range s.node.calls {
				if got := c.caller.trunk + " " + c.caller.called; got != tt.want {
					t.Errorf("%s to %s is a call on %s, want %s", tt.uri, tt.to, got, tt.want)
				}
			}
			s.node.Service.mu.Unlock()
			s.hangUp()
			r.respond(r.expectWithin(10*time.Second, "BYE"), 407, `Proxy-Authenticate: Digest realm="operator", nonce="1"`)
			bye := r.expect("BYE")
			if !strings.Contains(bye.header("Proxy-Authorization"), `username="customer"`) {
				t.Errorf("BYE lacks the line's credentials:\n%s", bye)
			}
			r.respond(bye, 200)
			s.wantCalls(0)
		}
		stranger := s.peer("UDP", "10.3.0.1:5060")
		invite(stranger, contacts[0], "901")
		stranger.expect("nothing")
	}, withLines(defaultLine, func(t *config.SIPTrunk) { t.Numbers = []string{"+33123456702"} }))
}

func TestLineHandover(t *testing.T) {
	runLine(t, func(t *testing.T, s *stage, r *registrar, nodes []*testNode) {
		r.wantBindings(3*time.Second, "901@10.0.0.1:")
		nodes[0].Drain(t.Context(), time.Second)
		r.wantBindings(3*time.Second, "901@10.0.0.2:")
		nodes[0].Undrain()
		r.wantBindings(2*time.Minute, "901@10.0.0.2:")
		nodes[1].Leave()
		r.wantBindings(3*time.Second, "901@10.0.0.1:")

		s.net.SetQuorum(false)
		r.with(func() { r.deafTo = "10.0.0.1" })
		s.net.Stop("a")
		r.wantBindings(4*time.Second, "901@10.0.0.1:", "901@10.0.0.3:")
	})
}

func TestLineAfterPartition(t *testing.T) {
	runLine(t, func(t *testing.T, s *stage, r *registrar, _ []*testNode) {
		r.wantBindings(3*time.Second, "901@10.0.0.1:")
		s.net.Cut("a", "b")
		r.wantBindings(10*time.Second, "901@10.0.0.1:") // c still hears a
		s.net.Cut("a", "c")
		r.wantBindings(10*time.Second, "901@10.0.0.1:", "901@10.0.0.3:") // b has missed the latest claim of a
		s.net.Heal("a", "b")
		s.net.Heal("a", "c")
		r.wantBindings(35*time.Second, "901@")
	})
}

// The fake cluster's leader is a, so b is the node that returns without a quorum.
func TestLineIsBoundAfterItsFormerHolderReturns(t *testing.T) {
	for _, away := range []time.Duration{5 * time.Second, 40 * time.Second, 10 * time.Minute} {
		for _, frozen := range []bool{false, true} {
			runLine(t, func(t *testing.T, s *stage, r *registrar, nodes []*testNode) {
				r.with(func() { r.single = true })
				nodes[0].Drain(t.Context(), time.Second)
				r.wantBindings(5*time.Second, "901@10.0.0.2:")
				nodes[0].Undrain()
				time.Sleep(10 * time.Minute)
				s.net.Cut("b", "a")
				s.net.Cut("b", "c")
				if frozen {
					r.with(func() { r.deafTo = "10.0.0.2" })
				}
				r.wantBindings(away, "901@")
				r.with(func() { r.deafTo = "" })
				s.net.Heal("b", "a")
				s.net.Heal("b", "c")
				r.wantBindings(5*time.Second, "901@10.0.0.1:")
				for i, n := range nodes {
					if got := n.Stats().Lines["line1"].Registered; got != (i == 0) {
						t.Errorf("away for %v, frozen %v: node %d reports registered=%v", away, frozen, i, got)
					}
				}
				before := r.after(10 * time.Minute).accepted
				if n := r.after(8*time.Minute).accepted - before; n != 2 {
					t.Errorf("%d registrations in 8 min, want the usual 2", n)
				}
			})
		}
	}
}

func TestLineIsBoundAfterARivalFailsUnseen(t *testing.T) {
	runLine(t, func(t *testing.T, s *stage, r *registrar, _ []*testNode) {
		r.with(func() { r.single = true })
		r.wantBindings(10*time.Minute, "901@10.0.0.1:")
		s.net.Cut("c", "a")
		s.net.Cut("c", "b")
		r.wantBindings(3*time.Second, "901@10.0.0.3:")
		r.with(func() { r.deafTo = "10.0.0.3" })
		r.wantBindings(3*time.Second, "901@10.0.0.1:")
	})
}

func TestLineLeavesNodeThatCannotReachRegistrar(t *testing.T) {
	runLine(t, func(t *testing.T, _ *stage, r *registrar, nodes []*testNode) {
		r.with(func() { r.deafTo = "10.0.0.1" })
		r.wantBindings(40*time.Second, "901@10.0.0.2:")
		if problems := nodes[0].lineProblems(); problems != nil || nodes[0].Stats().Lines["line1"].Failures != 1 {
			t.Errorf("the first node reports %v and %+v", problems, nodes[0].Stats().Lines)
		}
	})
}

func TestWrongPasswordDoesNotLockLine(t *testing.T) {
	runLine(t, func(t *testing.T, _ *stage, r *registrar, nodes []*testNode) {
		r.with(func() { r.password = "another" })
		if early, late := r.after(4*time.Minute).wrong, r.after(10*time.Minute).wrong; early != 1 || late != 2 {
			t.Errorf("%d wrong passwords in 4 min and %d in 14 min, want 1 and 2", early, late)
		}
		problems := slices.Concat(nodes[0].lineProblems(), nodes[1].lineProblems())
		if len(problems) != 1 || !problems[0].Urgent || !strings.Contains(problems[0].Text, "401") || !strings.Contains(problems[0].Next, "register.password") {
			t.Errorf("the problems are %v", problems)
		}
		r.with(func() { r.password = "secret" })
		r.wantBindings(2*time.Minute, "901@10.0.0.1:")
		if problems := nodes[0].lineProblems(); problems != nil || nodes[0].logged("secret") {
			t.Errorf("the problems are %v; log:\n%s", problems, &nodes[0].log)
		}
	})
}
