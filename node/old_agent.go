package node

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/agent"
	"maille/node/api"
	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/room/sid"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

type oldAgent struct {
	*agent.Service
	raft    cluster.Log
	unwatch func()
}

func (b *builder) oldAgent(d feature.Deps) (*oldAgent, error) {
	info := proto.CloneOf(d.ServerInfo)
	info.AgentProtocol = agent.Protocol
	s := agent.New(agent.Config{
		Mesh: oldAgentMesh{b.rooms.API(), d, b.sendNow}, Shared: b.shared.Store, Verify: d.Verify, Mint: d.Keys.Mint, Report: d.Events.Publish,
		Info: info, Now: time.Now, NewID: sid.New, Log: d.Log,
	})
	d.Events.Subscribe(s.Event)
	d.API(s.Methods())
	d.HTTP.Handle("/agent", s)
	d.Cluster.OpenChannel(cluster.ChannelConfig{Name: agent.Channel, Up: s.LinkUp, Receive: s.Receive})
	meshrpc.RegisterAgentsServer(d.RPC, s)
	return &oldAgent{s, d.Raft, func() {}}, nil
}

func (a *oldAgent) Start() {
	a.unwatch = a.raft.Watch(func(*state.State) { a.Wake() })
	a.Service.Start()
}

func (a *oldAgent) Close() error {
	a.unwatch()
	a.Service.Close()
	return nil
}

// oldAgentMesh implements agent.Mesh.
type oldAgentMesh struct {
	api.Mesh
	d    feature.Deps
	send func(peer, channel string, msg []byte) error
}

func (m oldAgentMesh) Leads() bool     { return m.d.Raft.IsLeader() }
func (m oldAgentMesh) Peers() []string { return m.d.Cluster.Peers() }
func (m oldAgentMesh) Send(peer, channel string, msg []byte) error { return m.send(peer, channel, msg) }

func (m oldAgentMesh) Remove(room, identity string) bool { return m.d.Rooms.Remove(room, identity) }

func (m oldAgentMesh) Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	return m.d.Rooms.Participants(record)
}

func (m oldAgentMesh) Offer(ctx context.Context, node string, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
	cc, err := m.d.Conn(node)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return meshrpc.NewAgentsClient(cc).Offer(ctx, o)
}
