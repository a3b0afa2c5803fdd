// Package integration contains multi-node integration tests that run in virtual time (testing/synctest). They use real
// nodes on a simulated network, with clients that publish and subscribe.
//
// Each test starts its own cluster with Launch, because a cluster cannot outlive its bubble. StartProcess runs a binary
// instead. A new server API method needs a request in validRequest, for TestAPIBoundaries. A webinar of 10,000 runs
// with -run AudienceAtScale -audience 10000 -timeout 30m.
package integration
