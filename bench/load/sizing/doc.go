// Package sizing plans a deployment from its users: the nodes of each region, their bandwidth, memory and disks, and the
// Raft voters. It does no I/O, and the same input gives the same plan.
//
// A plan takes these steps:
//
//  1. demand.go: estimateDemand measures what a participant costs, in a fixed sample of meetings. The nodes of a region
//     follow from that and from its own users, so more users never lower this estimate.
//  2. meetings.go: Assumptions.peakMeetings draws the meetings of the busiest moment.
//  3. cluster.go: cluster.seat places their participants with policy.Join, as the Raft leader does.
//  4. traffic.go: cluster.traffic follows each video layer to its viewers. The cameras and layouts are those of the load
//     tests, so that a real run can check the result.
//  5. failures.go: cluster.without removes each node and each region in turn, and places their participants again. If
//     the loss of a node fills another, its region gets more nodes, and the plan continues with step 3.
package sizing
