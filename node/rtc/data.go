package rtc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/datachannel"

	"maille/node/limits/rejection"
	"maille/node/rtc/rtpio"
	"maille/relay/fifo"
	"maille/relay/leaky"
)

const (
	// maxMessage is the size of the largest message that LiveKit clients send, in bytes.
	maxMessage = 64000
	// reliableWaitingSize limits the bytes of reliable messages that wait for their batch or for the channel to open.
	reliableWaitingSize = 32 << 10
	// lossyInFlight limits the bytes of lossy messages handed to the transport, where they can no longer be dropped. It
	// allows 5 Mbit/s at an RTT of 100 ms.
	lossyInFlight = 64 << 10
	// lossyBacklog is how many more bytes of lossy messages may be queued. It is large enough for any single message.
	lossyBacklog = 64<<10 + 1<<10
	// messageOverhead is the number of bytes charged for each queued message, so that empty messages count too.
	messageOverhead = 24

	// batchInterval is the longest wait of a message from SendBatched.
	batchInterval = int64(time.Second)

	// dataInFlight is how many messages may be queued for the handler before the client's channel is throttled.
	dataInFlight      = 64
	maxClientChannels = 8
	// sctpReceive is the size of the SCTP receive buffer per client, in bytes. It allows the maximum data rate at an
	// RTT of 100 ms.
	sctpReceive = 128 << 10
	// minReadSize is the initial read buffer size in bytes. It fits most messages that a client sends during an
	// ordinary call.
	minReadSize = 512
	// maxRead is the maximum read buffer size. It is larger than any message that a client may send.
	maxRead = 1 << 16
)

type dataChannels struct {
	peer *Peer

	slots  chan struct{} // semaphore for messages queued for the handler
	ready  func()        // called when a congested channel can accept messages again
	opened atomic.Int32  // channels opened by the client
	phase  int64         // when the peer was created, which spreads the batches of different peers over the interval

	meterMu sync.Mutex // guards meters
	meters  [numChannels]dataMeter

	mu      sync.Mutex                            // guards the fields below; lock order: Peer.mu, then mu
	former  map[Channel]uint16                    // see Former.Channels and AgreeChannels
	out     [numChannels]*datachannel.DataChannel // nil until the channel is open
	waiting [numChannels]messages                 // until the channel opens, a batch is due or there is room
	written uint64                                // bytes of reliable messages handed to the transport

	window     sendWindow
	congested  bool // a reliable message was refused, and onWritable has not been called since
	onWritable func()

	sent, dropped, slowed, refused atomic.Uint64 // see DataStats
}

type messages struct {
	queue fifo.Queue[[]byte]
	bytes int
}

func (m *messages) push(b []byte) {
	m.queue.Push(b)
	m.bytes += len(b) + messageOverhead
}

func (m *messages) pop() []byte {
	b := m.queue.Pop()
	m.bytes -= len(b) + messageOverhead
	return b
}

// makeRoom drops the oldest messages until a message of n bytes fits within maxBytes.
func (m *messages) makeRoom(n, maxBytes int) (dropped int) {
	for ; m.queue.Len() > 0 && m.bytes+n+messageOverhead > maxBytes; dropped++ {
		m.pop()
	}
	return dropped
}

// AgreeChannels declares data channels that the client creates with fixed stream IDs, without an in-band handshake
// (RFC 8831 section 6.5). Call it before the first offer/answer exchange.
func (p *Peer) AgreeChannels(ids map[Channel]uint16) {
	locked(&p.data.mu, func() { p.data.former = maps.Clone(ids) })
}

// plannedChannel is a data channel that the node opens.
type plannedChannel struct {
	channel    Channel
	id         uint16
	negotiated bool // the client already has the channel, so it is not announced
}

// plan returns the channels that the node opens: those that the client already has, and on a Downlink all
// others too. The DTLS client uses even IDs and the server odd ones (RFC 8832 section 6).
func (d *dataChannels) plan(role Role, dtlsClient bool) (out []plannedChannel) {
	d.mu.Lock()
	defer d.mu.Unlock()
	taken, next := slices.Collect(maps.Values(d.former)), uint16(1)
	if dtlsClient {
		next = 0
	}
	for ch := range numChannels {
		id, negotiated := d.former[ch]
		switch {
		case negotiated && !slices.ContainsFunc(out, func(c plannedChannel) bool { return c.id == id }):
			out = append(out, plannedChannel{ch, id, true})
		case !negotiated && role == Downlink:
			for slices.Contains(taken, next) {
				next += 2
			}
			out, taken = append(out, plannedChannel{ch, next, false}), append(taken, next)
		}
	}
	return out
}

// clientChannel handles a data channel that the client opened.
func (d *dataChannels) clientChannel(dc *datachannel.DataChannel) {
	if n := int(d.opened.Add(1)); n > maxClientChannels {
		d.peer.startClose(limit("data channels", n, maxClientChannels))
		return
	}
	for ch := range numChannels {
		if dc.Label == ch.String() {
			d.useChannel(ch, dc)
			return
		}
	}
	d.readChannel(dc, Custom)
}

// useChannel reads from an open channel. The first channel with each label also carries the node's outgoing
// messages. A client that opens a channel in-band does not listen on a negotiated one, which is therefore replaced.
func (d *dataChannels) useChannel(ch Channel, dc *datachannel.DataChannel) {
	if d.peer.role.sends() {
		dc.SetBufferedAmountLowThreshold(lossyInFlight / 2) // see acceptsReliable for the reliable channel
		dc.OnBufferedAmountLow(d.ready)
	}
	locked(&d.mu, func() {
		if d.peer.role.sends() && (d.out[ch] == nil || d.out[ch].Negotiated) {
			d.out[ch] = dc
		}
	})
	d.readChannel(dc, ch)
	d.flush(0) // send the reliable messages queued before the channel opened
}

// SendData sends a message without blocking. It retains b for a reliable message, so the caller must not modify it
// afterwards. A congested channel drops its oldest lossy messages. It refuses reliable ones with ErrCongested, so
// that the caller decides which of them goes next.
func (p *Peer) SendData(ch Channel, b []byte) (err error) {
	if failed := p.unit.Do(func() { err = p.data.sendData(ch, b, false) }); failed != nil {
		return failed
	}
	return err
}

// SendBatched is like SendData for a reliable message that may wait for up to a second, or until SendData sends another
// one. Messages that leave together share packets, acknowledgements and wake-ups, which are most of their cost.
func (p *Peer) SendBatched(b []byte) (err error) {
	if failed := p.unit.Do(func() { err = p.data.sendData(Reliable, b, true) }); failed != nil {
		return failed
	}
	return err
}

// OnWritable sets the function that is called, like the handler, when the congestion behind an ErrCongested has ended.
func (p *Peer) OnWritable(f func()) { locked(&p.data.mu, func() { p.data.onWritable = f }) }

func (d *dataChannels) sendData(ch Channel, b []byte, batched bool) error {
	p := d.peer
	switch {
	case len(b) > maxMessage:
		return limit("message bytes", len(b), maxMessage)
	case p.closing():
		return ErrClosed
	case p.options.OneOffer:
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	w := &d.waiting[ch]
	if ch == Reliable {
		d.congested = !d.acceptsReliable()
		if d.congested {
			return ErrCongested
		}
	}
	switch {
	case batched:
		w.push(b)
		now := p.engine.now()
		p.jobs.data.RunAt(now + batchInterval - (now-d.phase)%batchInterval)
	case w.queue.Len() == 0 && d.hasRoom(ch):
		return d.send(ch, b)
	case ch == Reliable:
		w.push(b)
		d.sendWaiting(ch)
	case !d.isOpen(ch):
		d.dropped.Add(1)
	default:
		d.dropped.Add(uint64(w.makeRoom(len(b), lossyBacklog)))
		w.push(bytes.Clone(b))
	}
	return nil
}

// acceptsReliable reports whether there is room for a reliable message. If not, flush runs once there is.
func (d *dataChannels) acceptsReliable() bool {
	w, limit := &d.waiting[Reliable], d.window.limit()
	if !d.isOpen(Reliable) {
		return w.bytes < reliableWaitingSize
	}
	if w.bytes >= reliableWaitingSize {
		d.sendWaiting(Reliable)
	}
	if d.buffered(Reliable) < limit {
		return true
	}
	d.out[Reliable].SetBufferedAmountLowThreshold(uint64(limit - limit/8))
	return d.buffered(Reliable) < limit // the transport may have passed the threshold before it was set
}

func (d *dataChannels) acknowledged() uint64 {
	return d.written - min(d.written, uint64(d.buffered(Reliable)))
}

func (d *dataChannels) isOpen(ch Channel) bool { return d.out[ch] != nil }

func (d *dataChannels) buffered(ch Channel) int {
	if d.out[ch] == nil {
		return 0
	}
	return int(d.out[ch].BufferedAmount())
}

// hasRoom reports whether the next message of a channel can be handed to the transport.
func (d *dataChannels) hasRoom(ch Channel) bool {
	return d.isOpen(ch) && (ch == Reliable || d.buffered(ch) < lossyInFlight)
}

func (d *dataChannels) send(ch Channel, b []byte) error {
	if _, err := d.out[ch].Write(b); err != nil {
		d.dropped.Add(1)
		return fmt.Errorf("rtc: send: %w", err)
	}
	if ch == Reliable {
		d.written += uint64(len(b))
	}
	d.sent.Add(1)
	return nil
}

// ReliableProgress returns the total bytes of the reliable messages that SendData has accepted, and how many of them the
// client has acknowledged. A closed peer, which rejects messages, never appears to have caught up.
func (p *Peer) ReliableProgress() (accepted, acknowledged uint64) {
	d := &p.data
	d.mu.Lock()
	defer d.mu.Unlock()
	w := &d.waiting[Reliable]
	accepted = d.written + uint64(w.bytes-w.queue.Len()*messageOverhead)
	if p.closing() {
		return accepted + 1, 0
	}
	return accepted, d.acknowledged()
}

// flush sends the queued messages. It runs as a scheduled job, because the transport holds its own lock while it
// signals that its send buffer has drained.
func (d *dataChannels) flush(int64) (next int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for ch := range numChannels {
		d.sendWaiting(ch)
	}
	if d.congested {
		d.window.measure(d.peer.engine.now(), d.acknowledged(), d.peer.Path().MinRTT)
		d.congested = !d.acceptsReliable()
		if !d.congested && d.onWritable != nil {
			d.peer.post(d.onWritable)
		}
	}
	return rtpio.Never
}

func (d *dataChannels) sendWaiting(ch Channel) {
	for w := &d.waiting[ch]; w.queue.Len() > 0 && d.hasRoom(ch); {
		if d.send(ch, w.pop()) != nil {
			return
		}
	}
}

// readChannel reads messages into a buffer sized for the previous message, so that an idle channel holds little memory.
func (d *dataChannels) readChannel(dc *datachannel.DataChannel, ch Channel) {
	d.peer.run(func() {
		for size := minReadSize; ; {
			b := make([]byte, size)
			n, err := dc.Read(b)
			switch {
			case errors.Is(err, io.ErrShortBuffer) && size < maxRead:
				size *= 4
				continue
			case err != nil:
				return
			}
			d.peer.transport.budget.read(n)
			d.receiveData(ch, b[:n])
			size = max(minReadSize, min(n, size))
		}
	})
}

// receiveData drops lossy messages that exceed the rate limit. It delays reliable messages instead, which applies
// backpressure to the client.
func (d *dataChannels) receiveData(ch Channel, b []byte) {
	p := d.peer
	if !d.admit(ch, len(b)) {
		return
	}
	if ch == DataTrack {
		p.h.Data(ch, b)
		return
	}
	select {
	case d.slots <- struct{}{}:
	case <-p.done:
		return
	}
	p.post(func() {
		<-d.slots
		p.h.Data(ch, b)
	})
}

// dataRate limits the messages and bytes per second that a client sends on one channel. burst is the allowed burst, in
// seconds at that rate.
type dataRate struct{ messages, bytes, burst float64 }

// rateOf returns the rate limit of a channel. Files are sent in 15 kB chunks, 70 per second at the full rate. Typing,
// pointing and dragging produce up to 60 messages per second. A data track splits its frames into packets of at most 16
// kB.
func rateOf(ch Channel) dataRate {
	if ch == DataTrack {
		return dataRate{1000, 2 << 20, 0.5}
	}
	return dataRate{300, 1 << 20, 1}
}

type dataMeter struct{ messages, bytes leaky.Bucket }

// add counts messages and returns how long it will take until the client is within its rate limit again.
func (m *dataMeter) add(r dataRate, now int64, messages, bytes int) time.Duration {
	m.messages.Add(float64(messages), now, r.messages)
	m.bytes.Add(float64(bytes), now, r.bytes)
	return max(m.messages.Wait(now, r.messages, r.messages*r.burst), m.bytes.Wait(now, r.bytes, r.bytes*r.burst))
}

// admit applies the channel's rate limit to a message, and waits if necessary. It returns false if the message is
// rejected.
func (d *dataChannels) admit(ch Channel, n int) bool {
	p := d.peer
	if ch == Custom { // its messages are delivered as reliable ones, so they share that limit
		ch = Reliable
	}
	r, now := rateOf(ch), p.engine.now()
	d.meterMu.Lock()
	m := &d.meters[ch]
	over := ch != Reliable && m.add(r, now, 0, 0) > 0
	var wait time.Duration
	if !over {
		wait = m.add(r, now, 1, n)
	}
	d.meterMu.Unlock()
	switch {
	case over || n > maxMessage:
		d.refused.Add(1)
		p.refuse(rejection.Data)
		return false
	case ch != Reliable || wait == 0:
		return true
	}
	d.slowed.Add(1)
	p.refuse(rejection.Backlog)
	return await(p, time.After(wait))
}

// Charge counts a message against the rate limit an extra number of times. It is for messages that are more expensive
// for the room to handle than a single delivery.
func (p *Peer) Charge(ch Channel, times, bytes int) {
	p.data.meterMu.Lock()
	defer p.data.meterMu.Unlock()
	p.data.meters[ch].add(rateOf(ch), p.engine.now(), times, times*bytes)
}

// DataStats counts the messages to the client, and the messages from the client that the rate limit delayed or
// rejected.
type DataStats struct{ Sent, Dropped, Slowed, Refused uint64 }

func (p *Peer) DataStats() DataStats {
	d := &p.data
	return DataStats{Sent: d.sent.Load(), Dropped: d.dropped.Load(), Slowed: d.slowed.Load(), Refused: d.refused.Load()}
}
