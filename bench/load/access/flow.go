package access

import (
	"bytes"
	"context"
	"maps"
	"net"
	"net/netip"
	"time"
)

const (
	// maxPacketSize is in bytes.
	maxPacketSize = 2048
	// socketBufferSize, in bytes, holds a burst of keyframes. Linux limits it to net.core.rmem_max.
	socketBufferSize = 4 << 20
	// flowTimeout closes the flow of a peer connection that has ended. A live one sends ICE checks every few seconds.
	flowTimeout = 10 * time.Second
	// candidateGrace is how long another candidate may take to connect before the failure of one counts.
	candidateGrace = 2 * time.Second
)

// flow carries the packets between one socket of the client and one candidate of the server.
type flow struct {
	ended    context.Context
	outgoing chan []byte
	idle     *time.Timer
}

// send drops a packet if the server does not read, as a browser does.
func (f *flow) send(packet []byte) {
	select {
	case f.outgoing <- bytes.Clone(packet):
	default:
	}
}

// servePort forwards the client's packets for one candidate, until the gateway closes.
func (g *Gateway) servePort(port *net.UDPConn, server netip.AddrPort) {
	context.AfterFunc(g.ctx, func() { _ = port.Close() })
	_ = port.SetReadBuffer(socketBufferSize)
	flows, packet := make(map[netip.AddrPort]*flow), make([]byte, maxPacketSize)
	for {
		n, client, err := port.ReadFromUDPAddrPort(packet)
		if err != nil {
			return
		}
		if !g.IP.Equal(client.Addr().AsSlice()) {
			continue
		}
		f := flows[client]
		if f == nil || f.ended.Err() != nil {
			maps.DeleteFunc(flows, func(_ netip.AddrPort, old *flow) bool { return old.ended.Err() != nil })
			f = g.openFlow(server, func(reply []byte) { _, _ = port.WriteToUDPAddrPort(reply, client) })
			flows[client] = f
		}
		f.idle.Reset(flowTimeout)
		g.up.carry(g.ctx, packet[:n], f.send)
	}
}

func (g *Gateway) openFlow(server netip.AddrPort, reply func([]byte)) *flow {
	ctx, end := context.WithCancel(g.ctx)
	f := &flow{ended: ctx, outgoing: make(chan []byte, flightLimit), idle: time.AfterFunc(flowTimeout, end)}
	g.wg.Go(func() {
		defer end()
		conn, err := g.dial(ctx, server)
		if err != nil {
			sleep(ctx, candidateGrace)
			if !g.connected.Load() {
				g.fail(err)
			}
			<-ctx.Done() // every ICE check would dial again
			return
		}
		g.connected.Store(true)
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		g.wg.Go(func() {
			packet := make([]byte, maxPacketSize)
			for n, err := conn.Read(packet); err == nil; n, err = conn.Read(packet) {
				g.down.carry(ctx, packet[:n], reply)
			}
		})
		for {
			select {
			case packet := <-f.outgoing:
				_, _ = conn.Write(packet) // the client notices that nothing returns
			case <-ctx.Done():
				return
			}
		}
	})
	return f
}
