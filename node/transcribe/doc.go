// Package transcribe produces subtitles, transcripts and minutes with the operator's own speech and chat servers.
//
// # From speech to subtitle
//
//  1. options.go: the agent dispatches of a room say whether it is transcribed, and how. control.go changes them.
//  2. reconcile.go: every node of such a room runs a session (session.go) for the microphones that are published on it.
//     The work therefore moves with the participant, and needs no failover of its own.
//  3. microphone.go: package segment cuts each track into utterances, and only decodes audio that may be speech.
//  4. queue.go decides which utterance is next, and recognizer.go sends it to the speech server (package asr).
//  5. subtitle.go sends the text to the room. health.go tells participants and operators when the server fails.
//
// # From subtitle to transcript
//
//  1. Each utterance is added to the node's journal (package journal) when it starts, when it ends, and with its text. One
//     that never gets text, for whatever reason, thereby becomes a marked gap.
//  2. replicate.go copies the journal to two nodes in the room's regions. Text never enters the store, which all regions hold.
//  3. finish.go: when the transcript has ended, one node claims it, gathers all journals and writes the files (package
//     transcript). Every node keeps its journal until the files contain it, so a node that was cut off adds its part later.
//  4. summarise.go writes the minutes from the stored transcript (package minutes).
package transcribe
