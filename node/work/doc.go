// Package work gives each job one owner, and one clock.
//
// A job is a record in the store, such as that of a recording. The record contains a Claim: the node that does the
// job, and a term that each takeover raises. Everything that an owner writes outside the store carries its term
// (NewWriter), so a node that has lost a job without knowing it cannot overwrite its successor's work. Whoever finishes
// the job assembles what all terms have written.
//
// # Claims
//
// A provisional claim needs no quorum, so each side of a partition can have an owner. Claim.Beats decides between them
// afterwards. It is for work that must not pause, such as recording. A Watcher finds the jobs of failed nodes, and gives
// the other nodes turns at them (watch.go).
//
// A committed claim goes through Raft, so no two nodes ever get the same term, and each update is fenced by it
// (committed.go). It is for work that can wait for a quorum, such as writing a transcript.
//
// # The clock
//
// A Clock never jumps, and continues on the next owner whatever that node's own clock says (clock.go).
package work
