// Package transcribe produces subtitles, transcripts and minutes with the installed speech engine (localengine.go) and
// minutes model (chat.go), or the operator's own speech and chat servers.
//
// # From speech to subtitle
//
//  1. options.go: combine reads a room's agent dispatches, which say how it is transcribed. control.go changes them, and
//     viewers.go suspends those of La Suite Meet while nobody displays subtitles.
//  2. reconcile.go: Service.reconcile starts a session (session.go) on each of its nodes, for that node's microphones.
//     The work therefore moves with the participant, and needs no failover of its own.
//  3. microphone.go: microphone.read cuts a track into utterances with package segment, which only decodes possible speech.
//  4. recognizer.go: recognizer.dispatch asks package speechqueue which utterances are next, and sends them to the
//     speech server (package asr) with a prompt (prompt.go), without the voices of neighbours (overlap.go, package
//     crosstalk) and in their speaker's language (speaker.go). preview.go sends an utterance before it has ended.
//  5. subtitle.go sends the words that are stable (package agreement) to the room. health.go notifies participants and
//     operators when the server fails.
//
// # From subtitle to transcript
//
//  1. Each utterance is added to the node's journal (journal.go) when it starts, when it ends, and with its text. One
//     that never gets text, for whatever reason, thereby becomes a marked gap. The engine's text comes from a second
//     pass (secondpass.go), with voice prints that package voiceprint turns into speakers when the files are written.
//  2. segments.go has package blob keep it on two nodes in the room's regions. Text never enters the store, which all regions hold.
//  3. finish.go: journal.finish gathers the journals of an ended transcript, claims it and writes the files (package
//     transcript). Every node keeps its journal until safe files contain it, so a node that was cut off adds its part later.
//  4. summarise.go writes the minutes from the stored transcript (package minutes), with its votes (votes.go), on a
//     node that can (minutesqueue.go). rewrite.go queues them again.
//
// The claim is a work.Committed, whose term is the version of the files.
//
// Each process dates its utterances with a clock that never jumps, and journals how it compares with the clocks of
// other nodes (clock.go). transcript.Align converts all of them to one clock, which the first claim chooses.
//
// # Outside effects
//
//   - Files are fenced, and then reconciled. Each claim commits a higher version, and only the highest is listed. After
//     a takeover the job is contested, so package files protects the listed content from the earlier claim's writes.
//   - Adding a late part to a host's corrections is reconciled, like an edit (files.Service.Revise).
//   - Removing a journal is conditional: a completed revision, whose index entry is committed, must contain it.
//   - A second transcript, for a journal that cannot be added to the first (lost.go), is a job like any other.
//   - Webhooks are idempotent: a node that repeats a revision repeats the event's ID.
//   - Requests to speech and chat servers change nothing there, and can be repeated.
//
// # The engine
//
// Subtitles come from windows of a few seconds. The second pass covers up to 20 s of one microphone, and gives way to
// subtitles. Parakeet only amends Canary's text where the two models mostly agree, because it can drift into English.
// Speech that the model skips for 2 s is transcribed again, and then marked as a gap. Voices are compared over the
// whole meeting when it is written, so they keep their numbers after a move to another node. In a long meeting, a voice
// with less than 6 s of speech is attributed to the most similar one.
//
// # Speech servers
//
// Previews start 2.4 s into an utterance, and the words on which two of them agree are shown. The transcript uses the
// last request, and keeps any sentence that only the subtitles have. Previews stop for 30 s when a request takes 2 s
// and half of its audio's length. A slow server also gets fewer requests at a time, starting with the newest speech. A
// speaker's waiting utterances are joined, and meetings take turns. The subtitle credits and loops that Whisper invents
// are dropped, and its no_speech_prob is used.
package transcribe
