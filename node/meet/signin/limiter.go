package signin

import (
	"net/netip"
	"time"

	"golang.org/x/sync/semaphore"

	"maille/node/clientaddr"
	"maille/relay/leaky"
)

const (
	// redeemRate, per second, and redeemBurst limit the codes from one address. They allow for a ministry behind one NAT.
	redeemRate, redeemBurst = 10, 200
	// trackedAddresses limits the memory of that limiter.
	trackedAddresses = 50_000
	// redeemLimit caps the sign-ins that wait for a slow provider.
	redeemLimit = 512
	// repeatRate, per second, and repeatBurst limit the sign-outs that one user repeats.
	repeatRate, repeatBurst = 1, 5
	// logRate, per second, and logBurst limit the log lines about failed attempts, which anyone can cause.
	logRate, logBurst = 1, 20
)

// limiter keeps anonymous clients from flooding the provider or the log through this node.
type limiter struct {
	addresses *leaky.Keyed
	repeats   *leaky.Keyed // by user
	logged    *leaky.Limiter
	redeeming *semaphore.Weighted
}

func newLimiter() limiter {
	return limiter{
		addresses: &leaky.Keyed{Rate: redeemRate, Burst: redeemBurst, MaxKeys: trackedAddresses},
		repeats:   &leaky.Keyed{Rate: repeatRate, Burst: repeatBurst, MaxKeys: trackedAddresses},
		logged:    &leaky.Limiter{Rate: logRate, Burst: logBurst},
		redeeming: semaphore.NewWeighted(redeemLimit),
	}
}

// acquire reports whether a client may redeem a code. If so, release must follow.
func (l limiter) acquire(address string, now time.Time) bool {
	if ip, err := netip.ParseAddr(address); err == nil && ip.Unmap().Is6() { // one subscriber has a whole network
		address = clientaddr.Network(ip).String()
	}
	return l.addresses.Take(address, now) && l.redeeming.TryAcquire(1)
}

func (l limiter) release() { l.redeeming.Release(1) }

func (l limiter) mayRepeat(user string, now time.Time) bool { return l.repeats.Take(user, now) }

func (l limiter) mayLog(now time.Time) bool { return l.logged.Take(now) }
