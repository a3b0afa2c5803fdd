// Package legacy contains all the code that interoperates with releases using store format 1 and migrates their data. Once
// upgrades from format 1 are no longer supported, delete it together with node/store/format1.go and proto/mesh/legacy.proto.
//
// In format 1, Raft holds no entries. Every node keeps all of them in shared.db and floods each change to its peers. A
// Bridge does the same for as long as the cluster uses that format, so that nodes before v0.3.0 see no difference and
// any node can be rolled back. Once Raft switches to format 2, the Bridge imports shared.db and stops replicating.
//
//   - flood.go: Bridge.receive replicates entries.
//   - heartbeat.go: Bridge.beat sends the recording heartbeats that nodes before v0.3.0 expect.
//   - webhooks.go: Webhooks.mirror keeps queued webhooks in sync with the outbox.
//   - revocations.go: Bridge.ShareRevocations exchanges revoked tokens.
//   - migrate.go: Bridge.migrate imports the entries into Raft.
//   - restore.go: Restore writes the entries of a snapshot to shared.db.
package legacy
