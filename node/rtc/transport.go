package rtc

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"

	"maille/node/limits/rejection"
	"maille/node/rtc/icelite"
	"maille/node/rtc/rtpio"
	"maille/node/rtc/sdp"
	"maille/relay/udp"
)

// maxEarlyPackets limits the packets that are held while the DTLS handshake is finishing. A client may send as
// soon as its own side has finished, and its first packets contain a keyframe and its SCTP INIT. Further packets are
// dropped.
const maxEarlyPackets = 64

// transport connects a peer to its client. It holds the ICE session, and runs DTLS (dtls.go) and SCTP (sctp.go) over it.
type transport struct {
	silent atomic.Bool // see Peer.Silence

	peer    *Peer
	ice     *icelite.Session
	records *recordConn
	source  recordSource
	repeats repeater
	budget  sctpBudget
	secured atomic.Bool        // the DTLS handshake is complete and the SRTP keys are set; written with mu held
	ctx     context.Context    // ends when the peer closes
	cancel  context.CancelFunc // ends ctx
	hasData chan struct{}      // closed once a data section has been negotiated
	running sync.WaitGroup     // the goroutine of run

	meter      pathMeter
	heartbeats heartbeats

	// The following fields are guarded by Peer.exchange.
	origin sdp.Origin
	remote sdp.Transport // from the client's latest description

	routeMu sync.Mutex   // guards routed
	routed  icelite.Path // the path that media is sent on

	mu          sync.Mutex // guards the fields below; lock order: Peer.mu, then mu
	agreed      *agreement // nil before the client's first description
	started     bool       // run has been started
	maxMessage  uint32     // the largest message that the client accepts, in bytes
	early       [][]byte   // see maxEarlyPackets
	abort       func()     // ends the SCTP association; nil before it is established
	keyExchange KeyExchange
}

// agreement holds what the first offer/answer exchange fixes for the lifetime of the connection.
type agreement struct {
	fingerprint string // of the client's certificate, as in a=fingerprint
	client      bool   // the node is the DTLS client
	eager       bool   // see Options.EagerHandshake
}

func newTransport(p *Peer) *transport {
	t := &transport{peer: p, hasData: make(chan struct{}), origin: sdp.Origin{ID: rand.Uint64() >> 1}}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.budget.sctp.Window = sctpReceive
	t.ice = p.engine.ice.NewSession(t, p.unit)
	t.records = newRecordConn(t.sendDTLS)
	p.media.Authenticated = func(d *udp.Datagram) { t.ice.Used(pathOf(d), d.At) }
	return t
}

// negotiated reports whether a description from the client has been applied. The caller holds Peer.exchange.
func (t *transport) negotiated() bool { return t.remote.Ufrag != "" }

// Negotiated reports whether a description from the client has been applied. It does not wait for an exchange.
func (p *Peer) Negotiated() (ok bool) {
	locked(&p.transport.mu, func() { ok = p.transport.agreed != nil })
	return ok
}

// apply applies the transport parameters of a client's offer or answer. The caller holds Peer.exchange.
func (t *transport) apply(remote sdp.Transport, offer bool) {
	before := t.remote
	t.remote = remote
	if offer && before.Ufrag != "" && (remote.Ufrag != before.Ufrag || remote.Password != before.Password) {
		t.restart()
	}
	if t.peer.options.StrictUsername {
		t.ice.Expect(remote.Ufrag)
	}
	locked(&t.mu, func() {
		if t.agreed == nil {
			t.agreed = agree(remote, offer, t.peer.options)
		}
		if remote.Data && t.maxMessage == 0 {
			t.maxMessage = remote.MaxMessage
			close(t.hasData)
		}
	})
	if before.Ufrag == "" {
		t.peer.jobs.consent.RunAt(t.ice.Start())
		t.Changed() // the client's checks may have arrived before its answer
	}
}

// agree chooses the DTLS role (RFC 8842 section 5). Given the choice, the node is the server, because the server
// selects the key exchange group and the SRTP profile, and browsers would select the more expensive profile.
func agree(remote sdp.Transport, offer bool, o Options) *agreement {
	eager := o.EagerHandshake && (offer && remote.Setup == sdp.ActPass || !offer && remote.Setup == sdp.Passive)
	return &agreement{fingerprint: remote.Fingerprint, eager: eager, client: eager || remote.Setup == sdp.Passive || offer && remote.Setup == ""}
}

// restart restarts ICE.
func (t *transport) restart() {
	t.ice.Restart()
	t.peer.jobs.consent.RunAt(t.peer.engine.now())
}

// checkConsent applies the ICE timeouts. It also updates the peer's state after restart, whose caller may hold Peer.mu.
func (t *transport) checkConsent(now int64) (next int64) {
	if t.ice.Status().State == icelite.Checking {
		t.peer.observe()
	}
	return t.ice.Expire(now)
}

// describe returns the node's next offer or answer, with the given media sections. The caller holds Peer.exchange.
func (t *transport) describe(sections []*sdp.Section, offer bool) *sdp.Description {
	e := t.peer.engine
	local := sdp.Transport{Fingerprint: t.peer.cert.fingerprint, Setup: sdp.ActPass, MaxMessage: maxMessage, MixedExtensions: offer || t.remote.MixedExtensions}
	local.Ufrag, local.Password = t.ice.Credentials()
	if !offer {
		if local.Setup = sdp.Passive; t.agreed.client {
			local.Setup = sdp.Active
		}
	} else if o := &t.peer.options; o.EagerHandshake && !o.Resumed && !t.negotiated() {
		local.Setup = sdp.Active // an answerer must accept that, although RFC 8842 has offers say actpass
	}
	hosts := sdp.Hosts{IPs: *e.hosts.Load()}
	if !t.peer.options.TCPOnly {
		hosts.UDPPort = portOf(e.media.LocalAddr())
	}
	if e.tcp != nil {
		hosts.TCPPort = portOf(e.tcp.Addr())
	}
	t.origin.Version++
	return sdp.Bundle(t.origin, local, hosts, sections)
}

// Changed implements icelite.Handler. It is also called when the DTLS state changes.
func (t *transport) Changed() {
	status := t.ice.Status()
	if status.State == icelite.Connected {
		t.peer.reached(StepICE)
		t.start(status.Nominated)
	}
	if t.secured.Load() {
		t.route()
	}
	t.peer.observe()
}

// start starts the DTLS handshake once the client's description has arrived. Most clients drop a ClientHello that
// arrives before they have nominated a path.
func (t *transport) start(nominated bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a := t.agreed; a != nil && !t.started && t.ctx.Err() == nil && (nominated || !a.client || a.eager) {
		t.started = true
		t.peer.unit.Go(&t.running, func() {
			t.run(a)
			t.peer.startClose(ErrLost) // an ICE restart cannot restore DTLS or SCTP
		})
	}
}

// run performs the DTLS handshake and serves the SCTP association, until either ends.
func (t *transport) run(a *agreement) {
	p := t.peer
	conn, err := t.newDTLS(a)
	if err != nil {
		p.log.Warn("cannot set up DTLS", "err", err)
		return
	}
	secure := newSCTPConn(t, conn)
	defer func() { _ = secure.Close() }()
	if err := t.handshake(conn, a); err != nil {
		p.log.Debug("DTLS handshake failed", "err", err)
		return
	}
	p.endHandshake()
	p.reached(StepDTLS)
	t.releaseEarly()
	t.Changed()
	if p.options.Resumed {
		p.up.requestKeyframes()
	}
	select {
	case <-t.hasData:
		p.log.Debug("SCTP association ended", "err", t.serveSCTP(secure, a.client))
	case <-t.records.closed:
	case <-t.ctx.Done():
	}
}

// route sends media on the selected path. The first call also assigns the client to a shard, so it waits until the
// handshake is complete and the client has most likely settled on a path.
func (t *transport) route() {
	t.routeMu.Lock()
	defer t.routeMu.Unlock()
	path, media := t.ice.Status().Path, t.peer.media
	switch {
	case path == t.routed:
	case path.TCP != nil:
		media.SetRoute(rtpio.Route{To: path.Remote, Over: path.TCP})
	case path.Remote.IsValid():
		media.SetRoute(rtpio.Route{To: path.Remote, Local: path.Local})
		media.Heard(path.Remote)
	default:
		media.SetRoute(rtpio.Route{Over: nowhere{}})
	}
	t.routed = path
	t.notePath(path)
}

// nowhere is the route of a client whose consent has expired.
type nowhere struct{}

func (nowhere) WriteTo(b []byte, _ net.Addr) (int, error) { return len(b), nil }

// Silence stops all DTLS output, so that Close does not notify the client. A DTLS alert or an SCTP abort closes a
// browser's data channels for good, even if it then resumes on another node.
func (p *Peer) Silence() { p.transport.silent.Store(true) }

func (t *transport) sendDTLS(b []byte) {
	if t.silent.Load() {
		return
	}
	now := t.peer.engine.now()
	if b[0] == typeHandshake {
		t.meter.sentHandshake(b, now)
	} else if isUnified(b) && !t.budget.allowsDatagram(now) {
		t.peer.refuse(rejection.Record)
		t.peer.startClose(errPostHandshake)
	}
	t.ice.Write(b)
	t.peer.jobs.repeat.RunAt(t.repeats.sent(b, now))
}

func (t *transport) repeatDTLS(now int64) (next int64) { return t.repeats.due(now, t.ice.Write) }

// Receive implements icelite.Handler.
func (t *transport) Receive(b []byte, on icelite.Path) {
	switch now := t.peer.engine.now(); {
	case isDTLS(b):
		t.receiveDTLS(b, on, now)
	case !rtpio.IsMedia(b):
		t.peer.refuse(rejection.Packet)
	case !t.holdEarly(b):
		t.receiveMedia(b, on, now)
	}
}

func (t *transport) receiveDTLS(b []byte, on icelite.Path, now int64) {
	if !t.secured.Load() {
		t.ice.Used(on, now) // nothing can be authenticated yet, and the reply must take a path that works
	}
	t.source.arrived(on, now)
	if !needsDataKeys(b) || !t.holdEarly(b) {
		t.queueDTLS(b, t.secured.Load(), now)
	}
}

func (t *transport) queueDTLS(b []byte, secured bool, now int64) {
	if why, ok := t.records.put(b, secured, now); !ok {
		t.peer.refuse(why)
	}
}

func (t *transport) receiveMedia(b []byte, on icelite.Path, now int64) {
	switch own, fresh := t.peer.media.Take(b, now); {
	case !own:
		t.peer.refuse(rejection.Packet)
	case fresh:
		if t.ice.Used(on, now); on.TCP == nil {
			t.peer.media.Heard(on.Remote)
		}
	}
}

// holdEarly keeps a copy of a packet for which there are no keys yet, and reports whether it did.
func (t *transport) holdEarly(b []byte) bool {
	if t.secured.Load() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.started || t.secured.Load() || len(t.early) == maxEarlyPackets {
		return false
	}
	t.early = append(t.early, bytes.Clone(b))
	return true
}

// releaseEarly handles the held packets in order, and then lets later packets pass.
func (t *transport) releaseEarly() {
	for p := t.peer; !t.secured.Load(); {
		var held [][]byte
		locked(&t.mu, func() {
			held, t.early = t.early, nil
			t.secured.Store(len(held) == 0)
		})
		for _, b := range held {
			if isDTLS(b) {
				t.queueDTLS(b, true, p.engine.now())
			} else if own, _ := p.media.Take(b, p.engine.now()); !own {
				p.refuse(rejection.Packet)
			}
		}
	}
}

// close notifies the client, and waits for the transport's goroutine.
func (t *transport) close() {
	defer t.ice.Close() // last, because it carries the notifications
	var abort func()
	locked(&t.mu, func() {
		t.cancel()
		abort = t.abort
	})
	if abort != nil {
		abort()
	}
	t.running.Wait()
}
