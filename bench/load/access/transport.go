package access

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"

	"github.com/pion/logging"
	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"

	"maille/proto/livekit"
)

// dial connects to a candidate on the line's transport. Each read and write is one packet.
func (g *Gateway) dial(ctx context.Context, server netip.AddrPort) (io.ReadWriteCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	switch g.Line.Transport {
	case TCP:
		sleep(ctx, g.Line.RTT)
		conn, err := new(net.Dialer).DialContext(ctx, "tcp4", server.String())
		return framed{conn, bufio.NewReaderSize(conn, 16*maxPacketSize)}, err
	case TLS:
		sleep(ctx, 5*g.Line.RTT) // TCP, TLS 1.3, two Allocate requests and a permission
		return g.allocate(ctx, server)
	}
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(server))
	if err != nil {
		return nil, err
	}
	_ = conn.SetReadBuffer(socketBufferSize)
	return conn, nil
}

// framed precedes each packet with its length (RFC 4571).
type framed struct {
	net.Conn
	reader *bufio.Reader
}

func (c framed) Read(packet []byte) (int, error) {
	if _, err := io.ReadFull(c.reader, packet[:2]); err != nil {
		return 0, err
	}
	size := int(binary.BigEndian.Uint16(packet))
	if size > len(packet) {
		return 0, io.ErrShortBuffer
	}
	return io.ReadFull(c.reader, packet[:size])
}

func (c framed) Write(packet []byte) (int, error) {
	_, err := c.Conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...))
	return len(packet), err
}

// OwnTURNDomain stands for the node that has the candidate, because the nodes that a run starts are in no DNS.
const OwnTURNDomain = "turn.bench.invalid"

// turnServer returns the first TURN server over TLS that the server has announced.
func (g *Gateway) turnServer() (uri *stun.URI, credentials *livekit.ICEServer, _ error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, s := range g.iceServers {
		for _, text := range s.Urls {
			if u, err := stun.ParseURI(text); err == nil && u.Scheme == stun.SchemeTypeTURNS {
				return u, s, nil
			}
		}
	}
	return nil, nil, errors.New("the server offers no TURN over TLS; on maille, set https.domain or turn.tls_port")
}

func (g *Gateway) allocate(ctx context.Context, server netip.AddrPort) (io.ReadWriteCloser, error) {
	uri, credentials, err := g.turnServer()
	if err != nil {
		return nil, err
	}
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: g.Roots, ServerName: uri.Host}}
	if uri.Host == OwnTURNDomain {
		uri.Host = server.Addr().String()
	}
	conn, err := dialer.DialContext(ctx, "tcp4", net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port)))
	if err != nil {
		return nil, fmt.Errorf("TURN over TLS: %w", err)
	}
	r := relayed{conn: conn, server: net.UDPAddrFromAddrPort(server)}
	r.client, err = turn.NewClient(&turn.ClientConfig{
		TURNServerAddr: conn.RemoteAddr().String(), Conn: turn.NewSTUNConn(conn),
		Username: credentials.Username, Password: credentials.Credential,
		LoggerFactory: &logging.DefaultLoggerFactory{Writer: io.Discard},
	})
	if err == nil {
		err = r.client.Listen()
	}
	if err == nil {
		r.allocation, err = r.client.Allocate()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("TURN allocation: %w", err), conn.Close())
	}
	return r, nil
}

// relayed is a TURN allocation with one peer.
type relayed struct {
	conn       net.Conn
	client     *turn.Client
	allocation net.PacketConn
	server     net.Addr
}

func (r relayed) Read(packet []byte) (int, error) {
	n, _, err := r.allocation.ReadFrom(packet)
	return n, err
}

func (r relayed) Write(packet []byte) (int, error) { return r.allocation.WriteTo(packet, r.server) }

// Close ends the allocation by closing its connection (RFC 8656 section 3.1).
func (r relayed) Close() error {
	defer r.client.Close()
	defer r.allocation.Close()
	return r.conn.Close()
}
