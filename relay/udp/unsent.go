package udp

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
)

// unsent counts the datagrams that the kernel has rejected, by reason. Without it, a misconfigured host would look like
// a lossy network.
type unsent [len(unsentNames)]atomic.Uint64

const (
	unsentAddress = iota
	unsentUnreachable
	unsentRefused
	unsentTooLarge
	unsentNoRoom
	unsentForbidden
	unsentClosed
	unsentOther
	unsentNoGSO
)

// unsentNames are the names of the reasons. not_together counts messages for which the kernel or the device rejected
// segmentation offload. All others count datagrams.
var unsentNames = [...]string{
	unsentAddress: "address", unsentUnreachable: "unreachable", unsentRefused: "refused", unsentTooLarge: "too_large",
	unsentNoRoom: "no_room", unsentForbidden: "forbidden", unsentClosed: "closed", unsentOther: "other",
	unsentNoGSO: "not_together",
}

// NoGSO is the one reason that does not stand for lost datagrams.
var NoGSO = unsentNames[unsentNoGSO]

// errAddress means that the socket cannot use the source or destination address.
var errAddress = errors.New("udp: address not usable with this socket")

// count records n datagrams that were rejected with err.
func (u *unsent) count(err error, n int) { u[unsentFor(err)].Add(uint64(n)) }

func unsentFor(err error) int {
	var errno syscall.Errno
	switch {
	case errors.Is(err, errAddress):
		return unsentAddress
	case errors.Is(err, net.ErrClosed):
		return unsentClosed
	case !errors.As(err, &errno):
		return unsentOther
	}
	switch errno {
	case syscall.EINVAL, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT: // port 0, or not an address of this host
		return unsentAddress
	case syscall.ENETUNREACH, syscall.EHOSTUNREACH, syscall.ENETDOWN:
		return unsentUnreachable
	case syscall.ECONNREFUSED:
		return unsentRefused
	case syscall.EMSGSIZE:
		return unsentTooLarge
	case syscall.ENOBUFS, syscall.ENOMEM:
		return unsentNoRoom
	case syscall.EPERM, syscall.EACCES:
		return unsentForbidden
	}
	return unsentOther
}

func (u *unsent) snapshot() map[string]uint64 {
	out := make(map[string]uint64)
	for i := range u {
		if n := u[i].Load(); n > 0 {
			out[unsentNames[i]] = n
		}
	}
	return out
}
