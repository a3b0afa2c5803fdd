// Package gossip tracks cluster membership and detects failed nodes. It runs hashicorp/memberlist and distributes three
// kinds of data about each node:
//
//   - metadata (addresses, region, state; see meshpb.NodeFacts), carried in memberlist's member records;
//   - load, versioned by the node it describes and carried in broadcasts and full syncs;
//   - a network coordinate for estimating round-trip times, carried in probe acks.
//
// All of this data is advisory: a node that gossip reports as alive may be unreachable from this node, and a node's
// name is authenticated only by the certificate it presents when a connection is made. Gossip never carries secrets, or
// the names of rooms or participants.
package gossip
