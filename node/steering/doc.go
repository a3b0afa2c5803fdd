// Package steering contains no code. Its subpackages correct the choice of a client's node with what the nodes observe:
//
//   - nearest learns the best region for each client network.
//   - fallback avoids a node whose media ports a client cannot reach.
//   - rebalance moves meetings away from an overloaded node.
package steering
