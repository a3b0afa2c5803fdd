// Package subtitles recognises the speech in a node's rooms, with the installed speech engine (localengine.go) or the
// operator's own speech server.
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
// If the room has a transcript, each utterance also goes to its journal (utterance.go, package transcripts). The engine's
// text then comes from a second pass (secondpass.go), with voice prints. Requests to a speech server change nothing
// there, and can be repeated.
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
//
// With transcribe.diarize, a server numbers up to 7 voices at a microphone. The node keeps a sample of each, and sends
// the samples in a second request for each utterance, so voices get new numbers on another node. A microphone with one
// voice has no numbers, and neither has a turn that matches no voice clearly.
//
// # Languages and neighbours
//
// A speaker's language is the first that is known of: their own choice, the meeting's, the one detected once a minute
// in an utterance of 4 s or more, and their page's. Unless it was chosen, the engine detects it for each utterance, and
// prefers the last two for short ones.
//
// A voice that two microphones pick up is attributed to the louder one, if they differ by 3 dB and are on the same
// node. With a streaming server, the neighbour must not also speak in that utterance.
package subtitles
