package udp

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/fault"
)

// newPumpedPort returns a port whose queues are filled by a goroutine. It works with any conn.
func newPumpedPort(c net.PacketConn, n int, now func() int64) *Port {
	socket, closed := New(c, now), make(chan struct{})
	var active atomic.Int32
	active.Store(1)
	var wg sync.WaitGroup
	p := &Port{local: c.LocalAddr(), unsent: &socket.unsent, steer: func(n int) { active.Store(int32(n)) }}
	p.close = func() error {
		defer wg.Wait()
		return socket.Close()
	}
	queues := make([]pumpedQueue, n)
	for i := range queues {
		q := &queues[i]
		q.socket, q.now, q.closed = socket, now, closed
		q.arrived, q.woken, q.timer = make(chan struct{}, 1), make(chan struct{}, 1), time.NewTimer(time.Hour)
		p.Queues = append(p.Queues, q)
	}
	fault.Critical(&wg, func() {
		defer close(closed)
		for in := make([]Datagram, 1); ; {
			if _, err := socket.Read(in); err != nil {
				return
			}
			queues[Slot(in[0].From, n)%int(active.Load())].put(in[0])
		}
	})
	return p
}

type pumpedQueue struct {
	socket                 *Socket
	now                    func() int64
	arrived, woken, closed chan struct{}
	timer                  *time.Timer
	polled                 datagrams
	next                   int // index of the first datagram in polled that Poll has not returned

	mu      sync.Mutex // guards waiting
	waiting datagrams
}

// datagrams holds copies of datagrams.
type datagrams struct {
	list  []Datagram
	bytes []byte
}

// put copies a datagram into the queue, or drops it as the kernel does when a receive buffer is full.
func (q *pumpedQueue) put(d Datagram) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &q.waiting
	start := len(w.bytes)
	if start > BufferSize {
		return
	}
	w.bytes = append(w.bytes, d.B...)
	d.B = w.bytes[start:len(w.bytes):len(w.bytes)]
	w.list = append(w.list, d)
	signal(q.arrived)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (q *pumpedQueue) Poll(in []Datagram) (n int, more bool, err error) {
	if q.next == len(q.polled.list) {
		q.mu.Lock()
		q.polled, q.waiting, q.next = q.waiting, datagrams{q.polled.list[:0], q.polled.bytes[:0]}, 0
		q.mu.Unlock()
	}
	n = copy(in, q.polled.list[q.next:])
	q.next += n
	return n, n > 0, nil
}

func (q *pumpedQueue) Wait(until int64, arrivals bool) error {
	var arrived chan struct{}
	if arrivals {
		arrived = q.arrived
	}
	var expired <-chan time.Time
	if until != Forever {
		q.timer.Reset(time.Duration(until - q.now()))
		defer q.timer.Stop()
		expired = q.timer.C
	}
	select {
	case <-q.closed:
		return net.ErrClosed
	case <-arrived:
	case <-q.woken:
	case <-expired:
	}
	return nil
}

func (q *pumpedQueue) Wake()              { signal(q.woken) }
func (q *pumpedQueue) Write(ms []Message) { q.socket.Write(ms) }
