package webhook

import (
	"context"
	"fmt"

	"maille/node/cluster"
	meshpb "maille/proto/mesh"
)

// relayMethod asks another holder of an event to make one delivery attempt, because the sender may be unable to reach a
// target that the producer can reach.
const relayMethod = cluster.Method[*meshpb.OutboxRelayRequest, *meshpb.OutboxRelayResponse]("RelayWebhook")

// relayTimeout is the timeout for relayMethod. It covers the attempt itself and the round trips before and after it.
const relayTimeout = attemptTimeout + 2*cluster.ReachTimeout

// route returns the node that should make the next attempt: either this node or a holder that is known to have the
// event. The first attempt is relayed if the target's last response also came through another node.
func (o *outbox) route(d *delivery) string {
	nodes := []string{o.self}
	for _, h := range d.holders {
		if p := o.peers[h.name]; p != nil && p.run == h.run {
			nodes = append(nodes, h.name)
		}
	}
	if d.tries == 0 && d.queue.to.relayed {
		d.route = 1
	}
	return nodes[d.route%len(nodes)]
}

// noteRoute moves on to the next route if the target did not respond.
func (o *outbox) noteRoute(d *delivery, via string, r *response) {
	if r.Status == 0 {
		d.route++
	} else {
		d.queue.to.relayed = via != o.self
	}
}

// attempt sends an event through a node, which may be this one.
func (s *Service) attempt(d *delivery, via string) *response {
	return s.contained(d.Event, func() *response { return s.send(d, via) })
}

// contained returns the result of an attempt, and turns a panic into a failure.
func (s *Service) contained(e *Event, attempt func() *response) (r *response) {
	if err := s.unit(e.Name, e.Id).Do(func() { r = attempt() }); err != nil {
		return &response{Panicked: true, Error: err.Error()}
	}
	return r
}

func (s *Service) send(d *delivery, via string) *response {
	if via == s.cluster.Self() {
		return s.post(s.ctx, d.Event)
	}
	ctx, cancel := context.WithTimeout(s.ctx, relayTimeout)
	defer cancel()
	r, err := relayMethod.Call(ctx, s.cluster, via, cluster.Scope{}, &meshpb.OutboxRelayRequest{Key: d.key})
	if err != nil {
		return &response{Error: fmt.Sprintf("attempt through node %s: %v", via, err)}
	}
	return r
}

func (s *Service) serveRelay(ctx context.Context, _ cluster.Scope, r *meshpb.OutboxRelayRequest) (*response, error) {
	s.mu.Lock()
	d := s.outbox.byKey[r.Key]
	if d == nil || s.state != running {
		s.mu.Unlock()
		return nil, cluster.ErrAbsent
	}
	s.relaying++
	s.wg.Add(1)
	s.mu.Unlock()
	defer s.wg.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	out := s.contained(d.Event, func() *response { return s.post(ctx, d.Event) })
	s.mu.Lock()
	s.relaying--
	s.mu.Unlock()
	return out, nil
}
