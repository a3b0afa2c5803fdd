package signin

import (
	"hash/crc32"
	"net/netip"
	"sync"
	"time"

	"maille/node/clientaddr"
	"maille/relay/leaky"
)

const (
	// redeemRate, per second, and redeemBurst limit the codes from one address. They allow for a ministry behind one NAT.
	redeemRate, redeemBurst = 10, 200
	// redeemLimit caps the sign-ins that wait for a slow provider.
	redeemLimit = 512
	// logRate, per second, and logBurst limit the log lines about failed attempts, which anyone can cause.
	logRate, logBurst = 1, 20
)

// limiter keeps anonymous clients from flooding the provider or the log through this node.
type limiter struct {
	mu        sync.Mutex         // guards the fields below
	addresses [4096]leaky.Bucket // by hash, so that memory does not grow
	redeeming int
	logged    leaky.Bucket
}

// acquire reports whether a client may redeem a code. If so, release must follow.
func (l *limiter) acquire(address string, now time.Time) bool {
	if ip, err := netip.ParseAddr(address); err == nil && ip.Unmap().Is6() { // one subscriber has a whole network
		address = clientaddr.Network(ip).String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	bucket := &l.addresses[crc32.ChecksumIEEE([]byte(address))%uint32(len(l.addresses))]
	if l.redeeming >= redeemLimit || !bucket.Take(1, now.UnixNano(), redeemRate, redeemBurst) {
		return false
	}
	l.redeeming++
	return true
}

func (l *limiter) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.redeeming--
}

func (l *limiter) mayLog(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.logged.Take(1, now.UnixNano(), logRate, logBurst)
}
