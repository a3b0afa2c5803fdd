//go:build amd64 || arm64

package udp

import (
	"errors"
	"net/netip"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Segmentation offload (GSO) is retried for an address after gsoRetryMessages messages have been sent without it,
// because routes can change.
const gsoRetryMessages = 1000

// gsoFallback tracks the destinations for which the network device or its MTU does not allow segmentation offload. It
// is a fixed-size hash table in which addresses can share an entry. A collision only makes sending slower.
type gsoFallback [256]atomic.Int32

func (a *gsoFallback) of(to netip.AddrPort) *atomic.Int32 {
	var ip [16]byte
	if to.IsValid() {
		ip = to.Addr().As16()
	}
	h := uint32(2166136261) // FNV-1a
	for _, b := range ip {
		h = (h ^ uint32(b)) * 16777619
	}
	return &a[(h^h>>16)%uint32(len(a))]
}

// skip reports whether datagrams to an address should be sent individually.
func (a *gsoFallback) skip(to netip.AddrPort) bool {
	left := a.of(to)
	return left.Load() > 0 && left.Add(-1) >= 0
}

func (a *gsoFallback) refused(to netip.AddrPort) { a.of(to).Store(gsoRetryMessages) }

// isGSOError reports whether an error may have been caused by segmentation offload: the device does not compute
// checksums (EIO), or a segment exceeds the MTU (EINVAL, or EMSGSIZE on newer kernels).
func isGSOError(err error) bool {
	return errors.Is(err, unix.EIO) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EMSGSIZE) || errors.Is(err, unix.EOPNOTSUPP)
}
