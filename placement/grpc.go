package placement

import (
	"context"

	"google.golang.org/grpc"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// GRPC returns a Forwarder that gets its connections from conn. conn must not block, even if the connection is not
// established yet.
func GRPC(conn func(node string) (grpc.ClientConnInterface, error)) Forwarder { return clients(conn) }

type clients func(node string) (grpc.ClientConnInterface, error)

func call[Req, Res any](ctx context.Context, c clients, node string, req Req,
	method func(meshrpc.PlacementClient, context.Context, Req, ...grpc.CallOption) (Res, error),
) (Res, error) {
	var none Res
	cc, err := c(node)
	if err != nil {
		return none, &Error{Kind: meshpb.Error_NO_QUORUM, Message: err.Error()}
	}
	res, err := method(meshrpc.NewPlacementClient(cc), ctx, req)
	if err != nil {
		return none, FromStatus(err)
	}
	return res, nil
}

func (c clients) Join(ctx context.Context, node string, req *meshpb.JoinRequest) (*meshpb.JoinResponse, error) {
	return call(ctx, c, node, req, meshrpc.PlacementClient.Join)
}

func (c clients) Report(ctx context.Context, node string, req *meshpb.ReportRequest) (*meshpb.ReportResponse, error) {
	return call(ctx, c, node, req, meshrpc.PlacementClient.Report)
}

func (c clients) Submit(ctx context.Context, node string, req *meshpb.SubmitRequest) (*meshpb.SubmitResponse, error) {
	return call(ctx, c, node, req, meshrpc.PlacementClient.Submit)
}

func (c clients) Status(ctx context.Context, node string, req *meshpb.StatusRequest) (*meshpb.StatusResponse, error) {
	return call(ctx, c, node, req, meshrpc.PlacementClient.Status)
}

// Server returns the gRPC service to which other nodes forward requests.
func (s *Service) Server() meshrpc.PlacementServer { return &server{s: s} }

type server struct {
	meshrpc.UnimplementedPlacementServer
	s *Service
}

func (v *server) notLeader() error {
	return Status(&Error{Kind: meshpb.Error_NOT_LEADER, Message: v.s.cfg.Self + " is not the leader", Leader: v.s.log.Leader()})
}

// relayTo returns the leader's name if the call requested relaying and this node is not the leader. Otherwise it
// returns "".
func (v *server) relayTo(relay bool) string {
	if leader := v.s.log.Leader(); relay && !v.s.log.IsLeader() && leader != v.s.cfg.Self {
		return leader
	}
	return ""
}

func (v *server) Join(ctx context.Context, r *meshpb.JoinRequest) (*meshpb.JoinResponse, error) {
	if leader := v.relayTo(r.GetRelay()); leader != "" {
		r.Relay = false
		res, err := v.s.cfg.Forward.Join(ctx, leader, r)
		return res, Status(err)
	}
	if !v.s.log.IsLeader() {
		return nil, v.notLeader()
	}
	req, err := v.s.withDefaults(Request{
		Room:      r.GetRoom(),
		Region:    r.GetRegion(),
		Settings:  r.GetSettings(),
		Entry:     r.GetEntry(),
		Avoid:     r.GetAvoid(),
		Existing:  r.GetExisting(),
		Sid:       r.GetSid(),
		FormerSid: r.GetFormerSid(),
	})
	if err != nil {
		return nil, Status(err)
	}
	a, err := v.s.joinAsLeader(ctx, req)
	if err != nil {
		return nil, Status(err)
	}
	return &meshpb.JoinResponse{Room: a.Record, Node: a.Node, Created: a.Created, Index: a.index}, nil
}

func (v *server) Report(ctx context.Context, r *meshpb.ReportRequest) (*meshpb.ReportResponse, error) {
	if peer := v.s.cfg.Peer; peer != nil && peer(ctx) != r.GetNode() {
		return nil, Status(&Error{Kind: meshpb.Error_INVALID, Message: "a node may only send its own report"})
	}
	if !v.s.log.IsLeader() {
		return nil, v.notLeader()
	}
	if _, ok := v.s.cfg.View().Node(r.GetNode()); !ok {
		return nil, Status(&Error{Kind: meshpb.Error_NOT_FOUND, Message: "this node has not been discovered through gossip yet"})
	}
	v.s.observations.addReport(r, v.s.now())
	return &meshpb.ReportResponse{}, nil
}

func (v *server) Submit(ctx context.Context, r *meshpb.SubmitRequest) (*meshpb.SubmitResponse, error) {
	if leader := v.relayTo(r.GetRelay()); leader != "" {
		r.Relay = false
		res, err := v.s.cfg.Forward.Submit(ctx, leader, r)
		return res, Status(err)
	}
	if !v.s.log.IsLeader() {
		return nil, v.notLeader()
	}
	res, err := v.s.apply(ctx, r.GetCommand())
	if err != nil {
		return nil, Status(err)
	}
	return &meshpb.SubmitResponse{Result: res}, nil
}

func (v *server) Status(ctx context.Context, r *meshpb.StatusRequest) (*meshpb.StatusResponse, error) {
	if peer := v.s.cfg.Peer; peer != nil && r.GetStarter() != "" && peer(ctx) != r.GetStarter() {
		return nil, Status(&Error{Kind: meshpb.Error_INVALID, Message: "a node may only request a bootstrap promise for itself"})
	}
	l := v.s.log
	return &meshpb.StatusResponse{
		Node:        v.s.cfg.Self,
		Incarnation: l.Incarnation(),
		Initialised: l.Initialised(),
		Leader:      l.Leader(),
		Applied:     l.Applied(),
		Format:      state.Format,
		Stopping:    v.s.stopping.Load(),
		Promised:    v.s.promise.request(r.GetStarter(), v.s.now()),
		Servers:     v.s.servers(),
	}, nil
}

func (s *Service) servers() (out []*meshpb.Server) {
	for _, m := range s.log.Servers() {
		out = append(out, &meshpb.Server{Node: m.Name, Incarnation: m.Incarnation, Voter: m.Voter})
	}
	return out
}
