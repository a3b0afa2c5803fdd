package cluster

import (
	"context"
	"sync"
	"time"

	"maille/relay/fault"
)

const (
	// batchSize is the message size, in bytes, above which no more items are added. It is limited because the link's
	// other channels are blocked while a message is being written.
	batchSize = 256 << 10
	// batchItems limits the number of items per message. Small items would otherwise keep the receiver's handler busy
	// for long.
	batchItems = 500
	// flushInterval is how often Flush checks the queues.
	flushInterval = 10 * time.Millisecond
)

// ChannelConfig configures a Channel. Its functions must not block. This package holds no locks while calling them.
type ChannelConfig struct {
	// Name is the name of the link channel, which must not change.
	Name string
	// Up is called when a link to a peer has opened. Items sent on an earlier link may have been lost, so Up should
	// queue them again. It may be nil.
	Up func(peer string)
	// Encode returns the current state of an item as a protobuf message, or nil if there is nothing to send. The results
	// for several items are concatenated, which protobuf decodes as one message with the repeated fields of all. A message
	// never contains the same item twice.
	Encode func(peer, key string) []byte
	// Receive handles a message from a peer.
	Receive func(peer string, msg []byte)
}

// Channel sends keyed items to peers, in the order in which they were queued. It queues keys rather than messages, and
// encodes an item only when the link is ready to send it. As a result, a queue never holds more than one element per
// item, a slow peer receives only the latest state, and a backlog cannot overflow the link.
type Channel struct {
	cluster *Cluster
	cfg     ChannelConfig
	unit    *fault.Unit // runs the functions in cfg

	mu     sync.Mutex            // guards queues
	queues map[string]*peerQueue // by peer; an entry exists while its sender goroutine runs
}

type peerQueue struct {
	keys   []string
	queued map[string]bool
}

// OpenChannel registers a channel.
func (c *Cluster) OpenChannel(cfg ChannelConfig) *Channel {
	ch := &Channel{cluster: c, cfg: cfg, unit: c.faults.Unit(fault.Service, nil, "channel", cfg.Name), queues: make(map[string]*peerQueue)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.channels[cfg.Name] != nil {
		panic("cluster: channel " + cfg.Name + " is registered twice")
	}
	c.channels[cfg.Name] = ch
	return ch
}

// Deliver is called by the Transport with a message from a peer. It returns false if no Channel has that name.
func (c *Cluster) Deliver(peer, channel string, msg []byte) bool {
	c.mu.Lock()
	ch := c.channels[channel]
	c.mu.Unlock()
	if ch != nil {
		_ = ch.unit.Do(func() { ch.cfg.Receive(peer, msg) })
	}
	return ch != nil
}

// Broadcast queues items for all peers.
func (ch *Channel) Broadcast(keys ...string) {
	for _, peer := range ch.cluster.Peers() {
		ch.Queue(peer, keys...)
	}
}

// Queue queues items for a peer. It never blocks and never calls Encode, so the caller may hold its own lock. If the
// peer has no link, the items are dropped.
func (ch *Channel) Queue(peer string, keys ...string) {
	if len(keys) == 0 {
		return
	}
	ch.mu.Lock()
	defer ch.mu.Unlock()
	q := ch.queues[peer]
	if q == nil {
		q = &peerQueue{queued: make(map[string]bool)}
		if !ch.cluster.spawn(func() { ch.send(peer, q) }) {
			return
		}
		ch.queues[peer] = q
	}
	for _, key := range keys {
		if !q.queued[key] {
			q.queued[key] = true
			q.keys = append(q.keys, key)
		}
	}
}

// spawn runs fn in a goroutine that Close waits for. It returns false after Close.
func (c *Cluster) spawn(fn func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		fault.Critical(&c.wg, fn)
	}
	return !c.closed
}

// send sends the items queued for a peer until the queue is empty.
func (ch *Channel) send(peer string, q *peerQueue) {
	var batch []byte
	keys := make(map[string]bool) // keys of the items in batch
	flush := func() {
		if len(keys) == 0 {
			return
		}
		if err := ch.cluster.transport.Send(ch.cluster.ctx, peer, ch.cfg.Name, batch); err != nil {
			ch.cluster.log.Debug("message not sent", "peer", peer, "channel", ch.cfg.Name, "err", err) // the Up callback requeues the items
		}
		batch = nil
		clear(keys)
	}
	for {
		key, ok := ch.next(peer, q, len(keys) == 0)
		if !ok && len(keys) == 0 {
			return
		}
		if !ok {
			flush()
			continue
		}
		if !ch.cluster.Health(peer).Linked() || ch.cluster.ctx.Err() != nil {
			continue
		}
		var item []byte
		_ = ch.unit.Do(func() { item = ch.cfg.Encode(peer, key) })
		if item == nil {
			continue
		}
		if len(batch)+len(item) > batchSize || len(keys) == batchItems || keys[key] {
			flush()
		}
		batch, keys[key] = append(batch, item...), true
	}
}

// next pops the first key from a queue. If the queue is empty and the sender is idle, next removes the queue.
func (ch *Channel) next(peer string, q *peerQueue, idle bool) (key string, ok bool) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if len(q.keys) == 0 {
		if idle {
			delete(ch.queues, peer)
		}
		return "", false
	}
	key, q.keys = q.keys[0], q.keys[1:]
	delete(q.queued, key)
	return key, true
}

// Flush waits until all queued items have been handed to the links, or until ctx is done.
func (ch *Channel) Flush(ctx context.Context) {
	for ctx.Err() == nil {
		ch.mu.Lock()
		idle := len(ch.queues) == 0
		ch.mu.Unlock()
		if idle {
			return
		}
		time.Sleep(flushInterval)
	}
}
