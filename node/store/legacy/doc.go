// Package legacy imports a data directory of store format 1, in which Raft held no entries: every node kept all of them
// in shared.db, together with the queued webhooks of all nodes.
//
// Package placement moves such a cluster to format 2 as soon as it has a leader, and lists its members as importers.
// Each then commits the entries that Raft lacks. A node that is not listed had been removed from the cluster, and
// discards its file, which may hold entries that were deleted since.
//
// Load reads shared.db, and makes its entries readable before there is a quorum. An Importer commits them, moves the
// queued webhooks to the outbox, and then empties the file.
package legacy
