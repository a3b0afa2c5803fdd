package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
)

const (
	phoneIP      = "127.0.0.1"
	callerNumber = "+33601"
	calledNumber = "+33100"
)

// phone is a SIP caller that follows transfers. A call ends with its node unless the caller does that.
type phone struct {
	ua        sipgo.DialogUA
	media     net.PacketConn
	peer      atomic.Pointer[net.UDPAddr] // the node's RTP address
	received  atomic.Int64                // RTP packets
	transfers atomic.Int64
	hangUp    func()
}

func startPhone(t *testing.T, to *node) *phone {
	signalling, err := net.ListenPacket("udp", phoneIP+":0")
	must(t, err)
	p, addr := new(phone), signalling.LocalAddr().(*net.UDPAddr)
	p.media, err = net.ListenPacket("udp", phoneIP+":0")
	must(t, err)
	agent, err := sipgo.NewUA()
	must(t, err)
	server, err := sipgo.NewServer(agent)
	must(t, err)
	p.ua.Client, err = sipgo.NewClient(agent, sipgo.WithClientConnectionAddr(addr.String()), sipgo.WithClientHostname(phoneIP))
	must(t, err)
	p.ua.ContactHDR.Address = sip.Uri{User: "phone", Host: phoneIP, Port: addr.Port}

	targets := make(chan string, 1)
	server.OnRefer(func(req *sip.Request, tx sip.ServerTransaction) {
		_ = tx.Respond(sip.NewResponseFromRequest(req, sip.StatusAccepted, "Accepted", nil))
		targets <- strings.Trim(req.GetHeader("Refer-To").Value(), "<>")
	})
	server.OnBye(func(req *sip.Request, tx sip.ServerTransaction) {
		_ = tx.Respond(sip.NewResponseFromRequest(req, sip.StatusOK, "OK", nil))
	})

	ctx, cancel := context.WithCancel(t.Context())
	var call, sockets sync.WaitGroup
	p.hangUp = sync.OnceFunc(func() {
		cancel()
		call.Wait()
		_, _, _ = agent.Close(), signalling.Close(), p.media.Close()
		sockets.Wait()
	})
	t.Cleanup(p.hangUp)
	sockets.Go(func() { _ = server.ServeUDP(signalling) })
	sockets.Go(p.receive)
	eventually(t, func() error { // the client sends from the server's socket
		_, err := agent.TransportLayer().GetConnection("udp", addr.String())
		return err
	})
	call.Go(func() { sendRTP(ctx, 0, 160, bytes.Repeat([]byte{0xff}, 160), p.send) }) // PCMU silence
	call.Go(func() {
		if err := p.follow(ctx, fmt.Sprintf("sip:%s@%s:%d", calledNumber, to.ip, sipPort), targets); err != nil {
			t.Error(err)
		}
	})
	return p
}

// follow calls target and then each transfer target, until ctx is done.
func (p *phone) follow(ctx context.Context, target string, transfers <-chan string) error {
	call, err := p.dial(ctx, target)
	for err == nil {
		previous := call
		select {
		case <-ctx.Done():
		case target = <-transfers:
			call, err = p.dial(ctx, target)
			p.transfers.Add(1)
		}
		byeCtx, cancel := context.WithTimeout(context.Background(), resumeTimeout)
		_ = previous.Bye(byeCtx) // its node may have hung up already
		cancel()
		if ctx.Err() != nil {
			return nil
		}
	}
	return fmt.Errorf("calling %s: %w", target, err)
}

func (p *phone) dial(ctx context.Context, target string) (*sipgo.DialogClientSession, error) {
	var uri sip.Uri
	if err := sip.ParseUri(target, &uri); err != nil {
		return nil, err
	}
	offer := fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %[1]s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio %d RTP/AVP 0\r\n",
		phoneIP, p.media.LocalAddr().(*net.UDPAddr).Port)
	call, err := p.ua.Invite(ctx, uri, offer, sip.NewHeader("Content-Type", "application/sdp"),
		sip.NewHeader("From", "<sip:"+callerNumber+"@phones.example.org>;tag="+sip.GenerateTagN(8)))
	if err != nil {
		return nil, err
	}
	if err := call.WaitAnswer(ctx, sipgo.AnswerOptions{}); err != nil {
		return nil, err
	}
	var answer sdp.SessionDescription
	if err := answer.Unmarshal(call.InviteResponse.Body()); err != nil {
		return nil, err
	}
	p.peer.Store(&net.UDPAddr{IP: net.ParseIP(answer.ConnectionInformation.Address.Address), Port: answer.MediaDescriptions[0].MediaName.Port.Value})
	return call, call.Ack(ctx)
}

func (p *phone) send(packet *rtp.Packet) {
	if b, err := packet.Marshal(); err == nil && p.peer.Load() != nil {
		_, _ = p.media.WriteTo(b, p.peer.Load())
	}
}

func (p *phone) receive() {
	for buf := make([]byte, 1500); ; p.received.Add(1) {
		if _, _, err := p.media.ReadFrom(buf); err != nil {
			return
		}
	}
}
