package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/mesh/view"
	"maille/node/api"
	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/sip"
	"maille/node/turn"
	"maille/proto/livekit"
)

const (
	sipCall     cluster.Method[*livekit.CreateSIPParticipantRequest, *livekit.SIPParticipantInfo] = api.CallMethod
	sipTransfer cluster.Method[*livekit.TransferSIPParticipantRequest, *emptypb.Empty]            = api.TransferMethod
)

type oldSIP struct {
	d   feature.Deps
	s   *sip.Service // nil if the node has no SIP port
	err error        // of Leave
}

func (b *builder) oldSIP(d feature.Deps) (*oldSIP, error) {
	p := &oldSIP{d: d}
	d.API(api.SIP(b.rooms.API(), b.shared.Store, time.Now))
	sipCall.Serve(d.Cluster, p.call)
	sipTransfer.Serve(d.Cluster, p.transfer)
	c := d.Config.SIP
	if c.Port == 0 && c.TLS == 0 {
		return p, nil
	}
	cfg := sip.Config{
		SIP: c, Bind: d.Config.Bind, Net: d.Net, Now: time.Now, Refused: d.Refused, Log: d.Log, Enter: d.Rooms.AddCaller,
		Addresses: func() []netip.Addr { return d.Addresses }, Shared: b.shared.Store, Others: p.others,
	}
	if c.TLS != 0 {
		certificate, err := turn.LoadCertificate(c.Cert, c.Key, d.Log)
		if err != nil {
			return nil, fmt.Errorf("sip.cert and sip.key: %w; set them to the PEM files of a certificate and its private key, or set sip.tls_port to 0", err)
		}
		cfg.Certificate = certificate.Get
	}
	var err error
	p.s, err = sip.Open(cfg)
	return p, err
}

func (p *oldSIP) others() (hosts []string) {
	for _, m := range p.d.Cluster.Members().Nodes {
		if host, _, err := net.SplitHostPort(m.Link); err == nil && m.Name != p.d.Config.Name && m.State == view.Serving {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

func (p *oldSIP) call(ctx context.Context, _ cluster.Scope, q *livekit.CreateSIPParticipantRequest) (*livekit.SIPParticipantInfo, error) {
	if p.s == nil {
		return nil, cluster.ErrAbsent
	}
	info, err := p.s.Call(ctx, q)
	if errors.Is(err, sip.ErrNoCalls) {
		return nil, cluster.ErrAbsent
	}
	return info, err
}

func (p *oldSIP) transfer(ctx context.Context, scope cluster.Scope, q *livekit.TransferSIPParticipantRequest) (*emptypb.Empty, error) {
	if err := p.d.Rooms.RequireLocal(scope, q.ParticipantIdentity); err != nil {
		return nil, err
	}
	if p.s == nil {
		return nil, status.Errorf(codes.FailedPrecondition, "participant %q is not a SIP participant", q.ParticipantIdentity)
	}
	return new(emptypb.Empty), p.s.Transfer(ctx, q)
}

func (p *oldSIP) Stats() sip.Stats { return p.s.Stats() }
func (p *oldSIP) Close() error     { return p.err }

func (p *oldSIP) Drain(ctx context.Context, limit time.Duration) {
	if p.s != nil {
		p.s.Drain(ctx, limit)
	}
}

func (p *oldSIP) Undrain() {
	if p.s != nil {
		p.s.Undrain()
	}
}

func (p *oldSIP) Leave() {
	if p.s != nil {
		p.err = p.s.Close()
	}
}
