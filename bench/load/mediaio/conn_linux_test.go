package mediaio

import (
	"net"
	"testing"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	"github.com/pion/srtp/v3"
)

const testTransportID = 5

// testServer receives what a Conn sends, and decrypts it with pion.
type testServer struct {
	*net.UDPConn
	srtp *srtp.Context
	conn *Conn
}

func newTestServer(t *testing.T) *testServer {
	s := &testServer{UDPConn: must(net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})), conn: new(Conn)}
	t.Cleanup(func() { _ = s.Close() })
	_ = s.SetReadDeadline(time.Now().Add(time.Minute))
	_, s.srtp = connect(t, &s.conn.Keys)
	s.conn.selectPair(s.openSocket(t).at.String(), s.LocalAddr().(*net.UDPAddr).AddrPort())
	return s
}

// openSocket does what pion does in a connection attempt or an ICE restart.
func (s *testServer) openSocket(t *testing.T) (socket *Socket) {
	network := Network{Conn: s.conn, Opened: func(opened *Socket) { socket = opened }}
	must(network.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	t.Cleanup(socket.Release)
	return socket
}

func (s *testServer) bind(ssrc uint32) *Stream {
	s.conn.BindLocalStream(&interceptor.StreamInfo{
		SSRC: ssrc, PayloadType: 96, ClockRate: 90000, SSRCRetransmission: 99, PayloadTypeRetransmission: 97,
		RTCPFeedback:        []interceptor.RTCPFeedback{{Type: "nack"}},
		RTPHeaderExtensions: []interceptor.RTPHeaderExtension{{URI: sdp.TransportCCURI, ID: testTransportID}},
	}, nil)
	return s.conn.Stream(ssrc)
}

func (s *testServer) read() []byte {
	b := make([]byte, maxDatagram)
	return b[:must(s.Read(b))]
}

func write(t *testing.T, s *Stream, seq uint16, payload string) {
	t.Helper()
	p := &rtp.Packet{Header: rtp.Header{Version: 2, SequenceNumber: seq, Timestamp: 1000}, Payload: []byte(payload)}
	_ = p.SetExtension(1, []byte("q"))
	if err := s.Write(p); err != nil {
		t.Fatal(err)
	}
}

// A publisher that offers RTX still retransmits on the original stream, with a new transport-wide sequence number.
func TestConnSendsAndRetransmits(t *testing.T) {
	s := newTestServer(t)
	first, second := s.bind(1), s.bind(2)
	write(t, first, 65535, "a")
	write(t, second, 7, "b")
	write(t, first, 0, "c")
	s.conn.Resend(3, 0, time.Now()) // an unknown stream
	s.conn.Resend(1, 1, time.Now()) // not sent yet
	s.conn.Resend(1, 65535, time.Now())
	for i, want := range []struct {
		ssrc    uint32
		seq     uint16
		payload string
	}{{1, 65535, "a"}, {2, 7, "b"}, {1, 0, "c"}, {1, 65535, "a"}} {
		var p rtp.Packet
		err := p.Unmarshal(must(s.srtp.DecryptRTP(nil, s.read(), nil)))
		if err != nil || p.SSRC != want.ssrc || p.SequenceNumber != want.seq || string(p.Payload) != want.payload ||
			p.PayloadType != 96 || string(p.GetExtension(1)) != "q" ||
			string(p.GetExtension(testTransportID)) != string([]byte{0, byte(i)}) {
			t.Errorf("packet %d: %+v %v", i, p, err)
		}
	}
}

func TestConnReportsStreamsThatHaveSent(t *testing.T) {
	s := newTestServer(t)
	s.bind(1)
	w := s.bind(2)
	for seq := range uint16(3) {
		write(t, w, seq, "frame")
		s.read()
	}
	now := time.Unix(1_800_000_000, 250_000_000)
	w.timestampAt = now.Add(-2 * time.Second).UnixNano()
	s.conn.SendReports(now)
	var got rtcp.SenderReport
	err := got.Unmarshal(must(s.srtp.DecryptRTCP(nil, s.read(), nil)))
	if err != nil || got.SSRC != 2 || got.PacketCount != 3 || got.OctetCount != 15 || got.RTPTime != 181_000 ||
		got.NTPTime != 4_008_988_800<<32|1<<30 {
		t.Errorf("%+v %v", got, err)
	}
}

func TestConnFollowsAnICERestart(t *testing.T) {
	s := newTestServer(t)
	report := must((&rtcp.ReceiverReport{SSRC: 1}).Marshal())
	_ = s.conn.socket.(*Socket).Close()
	if s.conn.WriteRTCP(report) == nil {
		t.Error("a packet was sent on a socket that pion has closed")
	}
	socket := s.openSocket(t)
	for _, checked := range []*Socket{socket, s.openSocket(t)} { // neither is nominated yet
		checked.control <- datagram{[]byte{1, 1, 0, 0}, s.LocalAddr().(*net.UDPAddr)}
		_, _, _ = checked.ReadFrom(make([]byte, maxDatagram))
	}
	if err := s.conn.WriteRTCP(report); err != nil {
		t.Fatal(err)
	}
	if _, from, err := s.ReadFromUDP(make([]byte, maxDatagram)); err != nil || from.Port != socket.at.Port {
		t.Errorf("from %v, want %v: %v", from, socket.at, err)
	}
}
