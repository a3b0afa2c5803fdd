// Package transcripts turns the utterances that package subtitles recognises into files, whichever nodes fail.
//
// # From utterance to file
//
//  1. journal.go: Journal.Add records each utterance when it starts, when it ends, and with its text. One that never
//     gets text, for whatever reason, thereby becomes a marked gap.
//  2. segments.go: Journal.save appends it to this process's segments, which package blob keeps on two nodes in the
//     room's regions. Text never enters the store, which all regions hold.
//  3. gather.go: Journal.gather assembles the segments of an ended transcript (draft.go), once no node is transcribing.
//  4. finish.go: Journal.finish claims the job (job.go) and writes the files (package transcript). Package voiceprint
//     turns the engine's voice prints into speakers. Package minutes continues with the same job.
//  5. lost.go: Service.retire lets the nodes remove their segments once safe files contain them. A node that was cut off
//     therefore adds its part later, and files that are lost with a disk are written again.
//
// The claim is a work.Committed, whose term is the version of the files. Segments need no term, because the nodes of a
// room write concurrently and never replace each other's.
//
// Each process dates its utterances with a work.Clock, and journals how it compares with the clocks of other nodes
// (clock.go). transcript.Align converts all of them to one clock, which the first claim chooses.
//
// # Outside effects
//
//   - Files are fenced, and then reconciled. Each claim commits a higher version, and only the highest is listed. After
//     a takeover the job is contested, so package files protects the listed content from the earlier claim's writes.
//   - Adding a late part to a host's corrections is reconciled, like an edit (files.Service.Revise).
//   - Removing segments is conditional: a completed revision, whose index entry is committed, must contain them.
//   - A second transcript, for segments that cannot be added to the first (lost.go), is a job like any other.
//   - Webhooks are idempotent: a node that repeats a revision repeats the event's ID.
//
// # Edge cases
//
//   - If a node fails before the engine's second pass, the transcript has the subtitles' text, without speaker numbers.
//   - The voices of a late part get new numbers. A late part does not bring back a deleted document.
//   - If every node with the files is down, a late part becomes the second transcript after 10 minutes. It is still
//     added to the first if one of those nodes returns within 7 days.
//   - A room name that is unsuitable as a directory is hashed.
package transcripts
