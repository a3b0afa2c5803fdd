// Package speechqueue decides which utterances a node sends to one speech server, when, and in which requests. It knows
// their times and lengths, but not their audio or text. It does no I/O, reads no clock and takes no lock.
//
// The caller adds a Ticket for each utterance, sends the requests of Queue.Plan, and reports each result to Queue.Done.
// An utterance is timely while its text can still become a subtitle, and late from then on (ticket.go). Late utterances
// only stay if a transcript needs them, and form the backlog.
//
// # A plan
//
//  1. expire.go: Queue.expire removes the utterances that are no longer useful, and Queue.evict those over the limit.
//  2. next.go: Queue.nextSubtitle sends timely utterances. Rooms take turns, and a track has one such request at a
//     time, which keeps its subtitles in order.
//  3. next.go: Queue.nextBacklog sends late utterances while less than half of the window is in use.
//  4. passage.go: Queue.nextPassage sends them in the background instead, if the server can do that.
//  5. preview.go: Queue.nextPreview uses spare capacity for utterances that have not ended.
//
// # Slow and failing servers
//
// The window is the number of concurrent requests. It shrinks when requests wait in the server (pace.go). A slow server
// gets the newest speech first, and the waiting utterances of a track in one request (merge.go). An utterance whose
// request has failed is retried alone, with exponential backoff (done.go).
package speechqueue
