package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/config"
	"maille/node/room"
	"maille/node/sip"
	"maille/node/turn"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// openPhone starts to take phone calls, if the configuration has a port for them.
func (n *Node) openPhone() error {
	c := n.cfg.SIP
	if c.Port == 0 && c.TLS == 0 {
		return nil
	}
	cfg := sip.Config{
		SIP: c, Bind: n.cfg.Bind, Net: n.net, Now: n.now, Refused: &n.refused, Log: n.log, Enter: n.enter,
		Addresses: func() []netip.Addr { return n.advertised },
		Shared:    n.shared, Others: n.othersForCalls,
	}
	if c.TLS != 0 {
		certificate, err := turn.LoadCertificate(c.Cert, c.Key, n.log)
		if err != nil {
			return fmt.Errorf("sip.cert and sip.key: %w; name PEM files of a certificate and its private key, or set sip.tls_port to 0", err)
		}
		cfg.Certificate = certificate.Get
	}
	var err error
	n.phone, err = sip.Open(cfg)
	return err
}

// othersForCalls returns the hosts of the other nodes that take new clients.
func (n *Node) othersForCalls() (hosts []string) {
	for _, m := range n.gossip.Snapshot().Nodes {
		if host, _, err := net.SplitHostPort(m.Link); err == nil && m.Name != n.self.Name && m.State == view.Serving {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// enter lets a caller take part in a room.
func (n *Node) enter(ctx context.Context, name string, c *livekit.RoomConfiguration, who *room.Caller) (*room.Call, error) {
	if err := n.checkRoom(name, c); err != nil {
		return nil, err
	}
	r, err := n.serve(ctx, name, roomSettings(n.cfg.Room, c))
	if err != nil {
		return nil, err
	}
	return r.AddCaller(ctx, who)
}

// serve opens a room on this node, wherever else it is served.
func (n *Node) serve(ctx context.Context, name string, settings *meshpb.RoomSettings) (*room.Room, error) {
	record := n.unrecorded(name)
	if record == nil {
		at, err := n.placement.Join(ctx, placement.Request{
			Room: name, Region: n.self.Region, Settings: settings, Entry: n.self.Name, Provisional: n.cfg.WithoutQuorum == config.Serve,
		})
		if err != nil {
			return nil, placement.Status(err)
		}
		record = at.Record
	}
	if _, serves := state.Serving(record, n.self.Name); !serves {
		res, err := n.placement.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{
			Name: record.Name, Epoch: record.Epoch, Region: n.self.Region, Node: n.self.Name,
		}}})
		if err != nil {
			return nil, placement.Status(err)
		}
		record = res.Room
	}
	r, err := n.rooms.get(record)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return r, nil
}
