// Package integration contains multi-node integration tests that run in virtual time (testing/synctest). They use real
// nodes on a simulated network, with clients that publish and subscribe.
package integration
