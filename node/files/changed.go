package files

import (
	"maps"
	"sync"
)

// changedRooms holds the keys of the rooms whose entries a loop has yet to look at.
type changedRooms struct {
	wake chan struct{} // capacity 1

	mu      sync.Mutex        // guards the fields below
	keys    map[string]uint64 // the number of each room's latest change
	changes uint64
}

func newChangedRooms() changedRooms {
	return changedRooms{wake: make(chan struct{}, 1), keys: make(map[string]uint64)}
}

// add takes any key that starts with a roomKey.
func (c *changedRooms) add(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	c.keys[key[:min(len(key), roomKeySize)]] = c.changes
	wake(c.wake)
}

func (c *changedRooms) peek() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.keys)
}

// done removes the result of peek, except the rooms that have changed again.
func (c *changedRooms) done(keys map[string]uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.keys, func(key string, change uint64) bool { return keys[key] == change })
}

// wake wakes the receiver of a channel with capacity 1.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
