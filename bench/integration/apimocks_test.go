package integration

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/bluenviron/gortmplib"
	"github.com/coder/websocket"
	"github.com/emiago/sipgo/sip"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// injectedHeader is a header that a request tries to smuggle into another protocol.
const injectedHeader = "X-Injected"

// sinks are destinations that accept anything, on one simulated host: webhooks and WebSockets on port 8000, RTMP on
// port 1935, and a stateless SIP carrier on port 5060.
type sinks struct {
	c       *Cluster
	ip      string
	sip     net.PacketConn
	streams atomic.Int64 // RTMP streams accepted so far
	calls   int          // inbound calls placed so far
}

func (c *Cluster) sinks() *sinks {
	t, host := c.t, c.newHost("paris")
	s := &sinks{c: c, ip: host.IP().String()}
	web, err := host.Listen("tcp", ":8000")
	check(t, err)
	rtmp, err := host.Listen("tcp", ":1935")
	check(t, err)
	s.sip, err = host.ListenPacket("udp", s.ip+":5060")
	check(t, err)
	server := &httptest.Server{Listener: web, Config: &http.Server{Handler: s}}
	server.Start()
	var wg sync.WaitGroup
	wg.Go(s.serveSIP)
	wg.Go(func() {
		for conn, err := rtmp.Accept(); err == nil; conn, err = rtmp.Accept() {
			go func() {
				defer conn.Close()
				if c := (&gortmplib.ServerConn{RW: conn}); c.Initialize() == nil && c.AcceptConn() == nil && c.AcceptAction() == nil {
					s.streams.Add(1)
					_, _ = io.Copy(io.Discard, conn)
				}
			}()
		}
	})
	t.Cleanup(func() {
		server.Close()
		_, _ = rtmp.Close(), s.sip.Close()
		wg.Wait()
	})
	return s
}

func (s *sinks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(injectedHeader) != "" {
		s.c.t.Errorf("a request injected an HTTP header: %v", r.Header)
	}
	if r.Header.Get("Upgrade") == "" {
		return
	}
	if ws, err := websocket.Accept(w, r, nil); err == nil {
		defer ws.CloseNow() //nolint:errcheck // the node has closed it
		for err == nil {
			_, _, err = ws.Read(s.c.t.Context())
		}
	}
}

func (s *sinks) sdp() string {
	return fmt.Sprintf("v=0\r\no=- 1 1 IN IP4 %[1]s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0 101\r\na=rtpmap:101 telephone-event/8000\r\n", s.ip)
}

// request sends a SIP request. headers must include From, To and Call-ID.
func (s *sinks) request(to net.Addr, method, user string, sequence uint32, headers, body string) {
	_, _ = s.sip.WriteTo(fmt.Appendf(nil,
		"%[1]s sip:%[2]s@%[3]s SIP/2.0\r\nVia: SIP/2.0/UDP %[4]s:5060;branch=%[5]s\r\nCSeq: %[6]d %[1]s\r\nContact: <sip:p@%[4]s:5060>\r\n%[7]sContent-Length: %[8]d\r\n\r\n%[9]s",
		method, user, to, s.ip, sip.GenerateBranch(), sequence, headers, len(body), body), to)
}

// dial calls a number at a node, and does not wait for the result.
func (s *sinks) dial(node, number string) {
	s.calls++
	to := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(s.c.Nodes[node].Host.IP().String() + ":5060"))
	s.request(to, "INVITE", number, 1, fmt.Sprintf(
		"From: <sip:+336%[1]d@%[2]s>;tag=%[1]d\r\nTo: <sip:%[3]s@%[4]s>\r\nCall-ID: call-%[1]d\r\nX-Account: 7\r\nContent-Type: application/sdp\r\n",
		s.calls, s.ip, number, to.IP), s.sdp())
}

func (s *sinks) serveSIP() {
	buf := make([]byte, 64<<10)
	for {
		n, from, err := s.sip.ReadFrom(buf)
		if err != nil {
			return
		}
		m, err := sip.ParseMessage(buf[:n])
		if err != nil || len(m.GetHeaders(injectedHeader)) > 0 || m.From() == nil || m.To() == nil {
			s.c.t.Errorf("the node sent a corrupt SIP message (%v): %.1000q", err, buf[:n])
			continue
		}
		dialog := func(from, to sip.Header) string {
			return fmt.Sprintf("From: %s\r\nTo: %s\r\nCall-ID: %s\r\n", from.Value(), to.Value(), m.CallID().Value())
		}
		req, isRequest := m.(*sip.Request)
		switch {
		case !isRequest && m.CSeq().MethodName == sip.INVITE && m.(*sip.Response).IsSuccess():
			s.request(from, "ACK", "node", m.CSeq().SeqNo, dialog(m.From(), m.To()), "")
		case !isRequest || req.IsAck():
		case req.IsInvite():
			res := sip.NewSDPResponseFromRequest(req, []byte(s.sdp()))
			res.AppendHeader(&sip.ContactHeader{Address: sip.Uri{User: "p", Host: s.ip, Port: 5060}})
			res.AppendHeader(sip.NewHeader("X-Account", "7"))
			_, _ = s.sip.WriteTo([]byte(res.String()), from)
		case req.Method == sip.REFER:
			_, _ = s.sip.WriteTo([]byte(sip.NewResponseFromRequest(req, sip.StatusAccepted, "Accepted", nil).String()), from)
			s.request(from, "NOTIFY", "node", m.CSeq().SeqNo+1, dialog(m.To(), m.From())+"Event: refer\r\n", "SIP/2.0 200 OK")
		default:
			_, _ = s.sip.WriteTo([]byte(sip.NewResponseFromRequest(req, sip.StatusOK, "OK", nil).String()), from)
		}
	}
}

// acceptAll accepts every job until the worker is closed, and ends it when asked. No agent joins the room.
func (w *worker) acceptAll() {
	w.ws.SetReadLimit(-1)
	for {
		_, b, err := w.ws.Read(w.c.t.Context())
		m := new(livekit.ServerMessage)
		if err != nil || proto.Unmarshal(b, m) != nil {
			return
		}
		answer := new(livekit.WorkerMessage)
		switch {
		case m.GetAvailability() != nil:
			answer.Message = &livekit.WorkerMessage_Availability{Availability: &livekit.AvailabilityResponse{
				JobId: m.GetAvailability().GetJob().GetId(), Available: true, ParticipantIdentity: "agent",
			}}
		case m.GetTermination() != nil:
			answer.Message = &livekit.WorkerMessage_UpdateJob{UpdateJob: &livekit.UpdateJobStatus{
				JobId: m.GetTermination().JobId, Status: livekit.JobStatus_JS_SUCCESS,
			}}
		default:
			continue
		}
		b, _ = proto.Marshal(answer)
		_ = w.ws.Write(w.c.t.Context(), websocket.MessageBinary, b)
	}
}

// answerRPCs answers every RPC until the client leaves.
func (p *Client) answerRPCs() {
	for seen := 0; p.Client.Wait(p.c.t.Context(), "a request", func() bool { return len(p.Data()) > seen }) == nil; seen++ {
		if q := p.Data()[seen]; q.GetRpcRequest() != nil {
			_ = p.SendPacket(true, &livekit.DataPacket{
				DestinationIdentities: []string{q.ParticipantIdentity},
				Value: &livekit.DataPacket_RpcResponse{RpcResponse: &livekit.RpcResponse{
					RequestId: q.GetRpcRequest().Id, Value: &livekit.RpcResponse_Payload{Payload: "hello"},
				}},
			})
		}
	}
}
