// Package keys manages a node's API keys, gossip key and token signing key, as well as token revocations.
//
//   - set.go: Read decodes the keys that admin commands have changed cluster-wide. A Set combines them with the node's
//     configuration, over which they take precedence. It uses no clock, network or disk.
//   - keyring.go: Keyring.apply passes the result to the token verifier and to gossip.
//   - commands.go: Keyring.Change commits a change through Raft, so it needs a quorum.
//   - successor.go: Set.presumedSuccessor finds the key that signs webhooks in place of a revoked one.
//   - credentials.go: Keyring.revokeCredential revokes an enrolment credential, which cluster.Mesh enforces.
//   - exchange.go: Keyring.exchange updates a node that missed a rotation and cannot decrypt gossip.
//   - revocations.go: Revocations.Revoke revokes a removed participant's tokens, with or without a quorum.
//   - permissions.go: Revocations.SetLimit keeps earlier tokens from restoring a withdrawn permission.
//   - cutoffs.go: Revocations.keepLasting and cutoffs.widen extend both beyond their lifetime and their quota.
//   - undated.go: Revocations.NoteUse dates the tokens that have no issue time.
//
// The gossip key is rotated in three steps: every node learns the new key, every node starts encrypting with it, and
// every node drops the old key. Each node takes each step on its own once gossip shows that all other nodes are ready
// for it, so the command does not have to keep running until the rotation completes.
//
// A token without iat and nbf counts as earlier than a revocation only if it has been used to join before, or expires
// no later than the token in use. Beyond the quotas, a revocation widens to the room and then to the scope, and affects
// tokens that are older than 6 hours first.
package keys
