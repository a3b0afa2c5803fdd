package cluster

import (
	"context"
	"sync"
	"time"
)

const (
	// batchSize is the size in bytes above which a message takes no further item. Other channels of the link wait while
	// a message is written.
	batchSize = 256 << 10
	// batchItems limits the items of one message. Older releases refuse more than 500 revocations at a time.
	batchItems = 500
	// flushInterval is how often Flush checks the queues.
	flushInterval = 10 * time.Millisecond
)

// ChannelConfig describes a Channel. Its functions are called without a lock of this package held, and must not block.
type ChannelConfig struct {
	// Name is the name of the link channel, which must not change.
	Name string
	// Up is called when a link to a peer has opened. Whatever was sent on an earlier link may be lost, so Up queues
	// the peer's items again. It may be nil.
	Up func(peer string)
	// Encode returns the current state of an item as a protobuf message, or nil if there is nothing to send. The results
	// for several items are concatenated, which protobuf decodes as one message with the repeated fields of all. A message
	// never contains the same item twice.
	Encode func(peer, key string) []byte
	// Receive handles a message from a peer.
	Receive func(peer string, msg []byte)
}

// Channel sends keyed items to peers, in the order in which they were queued. It queues keys, not messages, and encodes
// an item only when the link can take it. So a queue never holds more than one element per item, a slow peer gets only
// the latest state, and no backlog can overflow the link.
type Channel struct {
	cluster *Cluster
	cfg     ChannelConfig

	mu     sync.Mutex            // guards queues
	queues map[string]*peerQueue // by peer; present while its sender runs
}

type peerQueue struct {
	keys   []string
	queued map[string]bool
}

// OpenChannel registers a channel.
func (c *Cluster) OpenChannel(cfg ChannelConfig) *Channel {
	ch := &Channel{cluster: c, cfg: cfg, queues: make(map[string]*peerQueue)}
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
		ch.cfg.Receive(peer, msg)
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
		c.wg.Go(fn)
	}
	return !c.closed
}

// send runs until the peer's queue is empty.
func (ch *Channel) send(peer string, q *peerQueue) {
	var batch []byte
	keys := make(map[string]bool) // of the items in batch
	flush := func() {
		if len(keys) == 0 {
			return
		}
		if err := ch.cluster.transport.Send(ch.cluster.ctx, peer, ch.cfg.Name, batch); err != nil {
			ch.cluster.log.Debug("message not sent", "peer", peer, "channel", ch.cfg.Name, "err", err) // Up queues it again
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
		if !ch.cluster.Linked(peer) || ch.cluster.ctx.Err() != nil {
			continue
		}
		item := ch.cfg.Encode(peer, key)
		if item == nil {
			continue
		}
		if len(batch)+len(item) > batchSize || len(keys) == batchItems || keys[key] {
			flush()
		}
		batch, keys[key] = append(batch, item...), true
	}
}

// next takes the first key of a queue. If there is none and the sender is idle, it removes the queue.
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

// Flush waits until everything that was queued has been handed to the links, or until ctx ends.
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
