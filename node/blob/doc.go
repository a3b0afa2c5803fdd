// Package blob keeps what a meeting produces on the disks of two nodes.
//
// # Objects
//
// A feature opens a Space for each Kind of object, such as the chunks of recordings. Objects belong to an owner, such
// as one recording, and are files in that owner's directory. Each has one writer, which puts its term and a sequence
// number in the name (see work.NewWriter), so writers never conflict. An object does not change, except that its writer
// can replace a draft with a longer version. Of two copies, the longer one is therefore the later one.
//
// Put only waits for the local disk. Nothing here needs a quorum, and nothing reaches Raft or its snapshots.
//
// # Copies
//
// Every node that holds objects of an owner keeps all of them on one other node, its partner (copy.go). It sends new
// objects at once, and compares the two directories whenever the partner has restarted. If the partner fails, drains
// or refuses, the next of Service.Recipients replaces it. The partner does the same in return, so this one rule makes
// the first copy, repairs a lost one and empties a draining node. Transfers leave the bandwidth to the media (pace.go).
//
// To read, a node asks the nodes in the owner's regions what they have (survey.go), and assembles whatever exists.
//
// # Deletion
//
// There are no tombstones. Each node asks Kind.Policy about each owner, and deletes its own copies. The answer must
// follow from state that all nodes come to share, so that a node which was down deletes its copies when it returns.
//
// # Finished files
//
// There are too many finished files to compare directories, so package files lists their copies in the store. It uses
// the same recipients and pace, and adds to the same Backlog, on which drains and `maille status` depend.
//
// # Timing and bandwidth
//
// A running recording or transcript, and the chat with its files, have their copy within a few seconds, and a new one
// immediately if a node fails. A finished file has its copy once it is written; until then, the partner keeps what it
// needs to write the file again. A lost copy of it is replaced after 5 minutes, or immediately if the file is newer.
//
// A node sends each peer up to 200 Mbit/s within its region and 20 Mbit/s beyond, and at most a fifth of
// bandwidth_mbit. On a congested link, copies get half of what the media leaves, and at least 300 kbit/s, so those of a
// running recording can fall behind.
//
// `maille status` does not call a restart safe while copies are being made, unless a node has more than 1.5 GB of
// finished files left to copy, which it lists as a problem instead.
package blob
