// Package monthly counts meetings, participants, minutes, failed joins and poor calls by month and usage label (see
// package label), for the rooms of all applications. Its counts name no user and no room.
//
//   - count.go decides what counts. Each node counts what it serves, in a ledger (ledger.go).
//   - claim.go lets only one node count a meeting for a label.
//   - service.go stores the ledger. Each run of a node has its own entry for a month, so no two writers share one.
//   - compact.go replaces the entries of a past month with their sum.
//   - report.go sums the entries and hides small groups, and csv.go formats the result.
//
// A node that crashes loses its last minute of counts, including the participants who arrived in it, and does not rate
// its calls. Both sides of a partition can count the same meeting for a label. Nodes of v1.4.0 count only the meeting
// service, assign no labels, and count a participant on leaving.
package monthly
