package link

import "maille/relay"

// minHandOver is the smallest batch of datagrams that the bundler hands to another goroutine. Encrypting and sending it
// takes about 10 µs, several times the cost of waking that goroutine.
const minHandOver = 6

// directSender encrypts and sends the bundler's direct datagrams in batches. A large batch is sent by a helper while
// the bundler packs the next one. Only one batch is sent at a time, because the peer would request repairs for
// reordered packets.
//
// Its methods are called only by the bundler.
type directSender struct {
	helper
	s       *Session
	next    [][]byte
	sending [][]byte
	out     sealer // its buffer is allocated on first use
}

// add takes ownership of a datagram allocated by newDatagram, and sends it at the latest after flush is called.
func (w *directSender) add(datagram []byte) {
	if w.next = append(w.next, datagram); len(w.next) == directBatch {
		w.flush()
	}
}

func (w *directSender) flush() {
	if len(w.next) == 0 {
		return
	}
	w.wait()
	if w.sending, w.next = w.next, w.sending; len(w.sending) < minHandOver {
		w.run()
	} else {
		w.start(w.s, w)
	}
}

func (*directSender) label() string { return "link sender" }

func (w *directSender) run() {
	batch := w.sending
	w.sending = batch[:0]
	if d := w.s.direct; w.out.d == nil {
		w.out = d.sealer(d.feedback.keys.tls, directBatch)
	}
	for _, datagram := range batch {
		if !w.out.add(datagram) {
			w.s.counters.drops.Add(relay.DropSend)
		}
		freeDatagram(datagram)
	}
	clear(batch)
	w.out.flush()
}
