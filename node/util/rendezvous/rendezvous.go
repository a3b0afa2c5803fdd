// Package rendezvous ranks nodes by rendezvous hashing. Every node computes the same order for a key without exchanging
// messages, and a node that joins or leaves does not change the order of the others.
//
// Nodes of different releases must agree during an upgrade, so the results must never change.
package rendezvous

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"maille/mesh/view"
)

// Hash returns the first 64 bits of the SHA-256 of s.
func Hash(s string) uint64 {
	sum := sha256.Sum256([]byte(s))
	return binary.BigEndian.Uint64(sum[:])
}

// Sort puts the preferred node for a key first.
func Sort(key string, nodes []view.Node) {
	weights := make(map[string]uint64, len(nodes))
	for _, n := range nodes {
		weights[n.Name] = Hash(key + n.Name)
	}
	slices.SortFunc(nodes, func(a, b view.Node) int { return cmp.Compare(weights[a.Name], weights[b.Name]) })
}
