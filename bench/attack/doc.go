// Package attack tests a running node against malicious clients. Each attack runs alongside a meeting on the same node,
// which must be unaffected.
package attack
