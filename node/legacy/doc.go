// Package legacy is the only code that speaks to releases with store format 1, and migrates their data. The first release
// that no longer upgrades from format 1 can delete it, together with node/store/format1.go and proto/mesh/legacy.proto.
//
// In format 1, Raft holds no entries. Every node keeps all of them in shared.db and floods each change to its peers. A
// Bridge does the same for as long as the cluster has that format, so that older nodes see no difference and any node can
// be rolled back. Once Raft switches to format 2, the Bridge imports shared.db and falls silent.
//
//   - flood.go: Bridge.receive replicates entries.
//   - heartbeat.go: Bridge.beat refreshes recordings, as older nodes expect.
//   - webhooks.go: Webhooks.mirror keeps queued webhooks in step with the outbox.
//   - revocations.go: Bridge.ShareRevocations exchanges revoked tokens.
//   - migrate.go: Bridge.migrate imports the entries into Raft.
package legacy
