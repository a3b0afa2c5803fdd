package node

import (
	"errors"
	"net"
	"sync"

	"maille/mesh"
	"maille/relay/fault"
)

// listenTCP opens one listener that accepts connections on all of addrs.
func listenTCP(network mesh.Net, addrs ...string) (net.Listener, error) {
	if len(addrs) == 1 {
		return network.Listen("tcp", addrs[0])
	}
	m := &multiListener{accepted: make(chan accepted), closed: make(chan struct{})}
	for _, addr := range addrs {
		ln, err := network.Listen("tcp", addr)
		if err != nil {
			return nil, errors.Join(err, m.Close())
		}
		m.listeners = append(m.listeners, ln)
		fault.Critical(&m.wg, func() { m.forward(ln) })
	}
	return m, nil
}

// multiListener merges the connections of several listeners.
type multiListener struct {
	listeners []net.Listener
	accepted  chan accepted // unbuffered, so that the caller of Accept sets the pace
	closed    chan struct{}
	close     sync.Once
	wg        sync.WaitGroup
}

type accepted struct {
	conn net.Conn
	err  error
}

func (m *multiListener) forward(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		select {
		case m.accepted <- accepted{conn, err}:
		case <-m.closed:
			if err == nil {
				_ = conn.Close()
			}
			return
		}
	}
}

func (m *multiListener) Accept() (net.Conn, error) {
	select {
	case a := <-m.accepted:
		return a.conn, a.err
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

func (m *multiListener) Addr() net.Addr { return m.listeners[0].Addr() }

func (m *multiListener) Close() (err error) {
	m.close.Do(func() {
		close(m.closed)
		for _, ln := range m.listeners {
			err = errors.Join(err, ln.Close())
		}
		m.wg.Wait()
	})
	return err
}
