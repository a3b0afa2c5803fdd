package node

import (
	"path/filepath"
	"time"

	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/shared"
)

// oldShared is the store of the features that do not use package store yet.
type oldShared struct{ *shared.Store }

func (b *builder) oldShared(d feature.Deps) (*oldShared, error) {
	s, err := shared.Open(shared.Config{
		Self: d.Config.Name, Path: filepath.Join(d.Config.DataDir, "shared.db"), Now: time.Now, Log: d.Log, Peers: d.Cluster.Peers,
		Send: func(peer string, msg []byte) error { return b.sendNow(peer, shared.Channel, msg) },
	})
	if err != nil {
		return nil, err
	}
	d.Cluster.OpenChannel(cluster.ChannelConfig{Name: shared.Channel, Up: s.LinkUp, Receive: s.Receive})
	return &oldShared{s}, nil
}

func (b *builder) sendNow(peer, channel string, msg []byte) error {
	s := b.mesh.Session(peer)
	if s == nil {
		return cluster.ErrNoLink
	}
	return s.Send(channel, msg)
}
