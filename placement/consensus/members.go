package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Server is a member of the Raft configuration.
type Server struct {
	Name        string
	Incarnation string
	Voter       bool
}

// Servers returns the latest configuration known to this server, in Raft's order.
func (c *Consensus) Servers() []Server {
	f := c.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return serversOf(f.Configuration())
}

func serversOf(c raft.Configuration) (out []Server) {
	for _, s := range c.Servers {
		name, inc := splitID(s.ID)
		out = append(out, Server{Name: name, Incarnation: inc, Voter: s.Suffrage == raft.Voter})
	}
	return out
}

// Initialised reports whether this server belongs or ever belonged to a cluster. Such a server
// must not bootstrap.
func (c *Consensus) Initialised() bool { return len(c.Servers()) > 0 || c.raft.LastIndex() > 0 }

// Bootstrap starts a new cluster with the given servers. One of those servers must call Bootstrap, and the others
// receive the configuration from it. If several servers call Bootstrap, they must all pass the same list. The call has
// no effect on a server that is already initialised.
func (c *Consensus) Bootstrap(servers []Server) error {
	if c.Initialised() {
		return nil
	}
	var conf raft.Configuration
	for _, s := range servers {
		suffrage := raft.Nonvoter
		if s.Voter {
			suffrage = raft.Voter
		}
		conf.Servers = append(conf.Servers, raft.Server{
			Suffrage: suffrage,
			ID:       serverID(s.Name, s.Incarnation),
			Address:  serverAddress(s.Name, s.Incarnation),
		})
	}
	err := c.raft.BootstrapCluster(conf).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("consensus: bootstrap: %w", err)
	}
	return nil
}

// AddVoter adds a voting server, or promotes an existing server to voter. Only the leader can change the membership.
func (c *Consensus) AddVoter(ctx context.Context, name, incarnation string) error {
	return c.runOp(ctx, func(d time.Duration) error {
		return c.await(c.raft.AddVoter(serverID(name, incarnation), serverAddress(name, incarnation), 0, d))
	})
}

// AddNonvoter adds a server that receives the log but does not vote.
func (c *Consensus) AddNonvoter(ctx context.Context, name, incarnation string) error {
	return c.runOp(ctx, func(d time.Duration) error {
		return c.await(c.raft.AddNonvoter(serverID(name, incarnation), serverAddress(name, incarnation), 0, d))
	})
}

// Demote makes a voter a non-voter.
func (c *Consensus) Demote(ctx context.Context, name, incarnation string) error {
	return c.runOp(ctx, func(d time.Duration) error {
		return c.await(c.raft.DemoteVoter(serverID(name, incarnation), 0, d))
	})
}

// RemoveServer removes a server from the configuration.
func (c *Consensus) RemoveServer(ctx context.Context, name, incarnation string) error {
	return c.runOp(ctx, func(d time.Duration) error {
		return c.await(c.raft.RemoveServer(serverID(name, incarnation), 0, d))
	})
}
