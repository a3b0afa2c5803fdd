// Package store holds the cluster's durable state apart from rooms and nodes: keys, SIP trunks and rules, agent
// dispatches, revocations and recordings. Raft replicates it. A feature declares a Table for each kind of entry, with its
// quota and lifetime, and reads it locally without blocking.
//
// # Writes
//
//   - table.go: Table.Commit is for configuration. It returns once Raft has committed the entry, and fails without a quorum.
//   - table.go: Table.Put is for writes that must succeed without a quorum. The entry is provisional, like a room opened
//     without a quorum: it takes effect immediately, is saved in the node's journal, and is committed as soon as possible.
//   - transact.go: Transact is for a write that depends on a read, such as an update or a uniqueness check. Each locked
//     name has a counter in Raft, its guard, and the leader refuses the write if the guard has changed since the read.
//   - table.go: Table.Share is for short-lived handover data, which is never committed or stored.
//
// The writer also announces each entry to its peers, which only forward it with Kind.Relay. This makes the entry
// visible while Raft is unavailable, and lets a peer commit a provisional entry whose writer has failed. A write
// therefore costs one message per node and one Raft command. If two nodes Put the same key, the later write wins.
//
// A table that rooms write to is a RoomTable (roomtable.go), which divides its quota between rooms and applications.
//
// # Leases
//
//   - lease.go: Lease.Claim chooses one node for a single task, such as an ACME order.
//   - leasejob.go: Lease.Keep runs a job on one node, and moves it when that node fails or becomes unwilling.
package store
