package udp

import (
	"maps"
	"sync"
)

// The kernel features without which a Port still works, but needs more CPU time.
const (
	featureGSO      = "gso"
	featureSteering = "steering"
)

// fallbacks records why kernel features are not in use.
type fallbacks struct {
	mu      sync.Mutex // guards reasons
	reasons map[string]error
}

func (f *fallbacks) set(feature string, reason error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.reasons == nil {
		f.reasons = make(map[string]error)
	}
	f.reasons[feature] = reason
}

// Fallbacks returns, for each kernel feature that the port has tried to use, the reason why it works without it, or nil.
// It is empty on systems other than Linux. GSO failures on individual routes are counted by Unsent.
func (p *Port) Fallbacks() map[string]error {
	p.fallbacks.mu.Lock()
	defer p.fallbacks.mu.Unlock()
	return maps.Clone(p.fallbacks.reasons)
}
