//go:build !linux

package mesh

// withLowPorts just calls open. Only Linux has a capability for binding privileged ports.
func withLowPorts(open func()) { open() }
