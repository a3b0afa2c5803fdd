// Package robustness runs meetings on complete nodes in virtual time while faults overlap, and checks that the server
// keeps its guarantees. Run it with make robustness.
//
//  1. schedule/generate.go: Generate turns a seed into user actions, API calls and faults.
//  2. run.go: Run executes them on the network of package sim, with the clients of package browser.
//  3. observe.go: run.settle waits for the cluster to converge, and records what every client and node shows.
//  4. history/check.go: Check compares the history with the guarantees.
//  5. schedule/schedule.go: Shrink reduces a failing schedule.
//
// A seed fixes the schedule and the network, but not goroutine scheduling, map order or Raft's election timeouts. A
// failure can therefore take several runs to reproduce.
//
// # Seeds
//
// Meetings start with up to six nodes. Seeds above 5000 add a condition:
//   - To 10000, the pages run livekit-client 2.26.3, which ends a resume and resends its messages sooner than 2.25.
//   - To 20000, nodes report overload and move meetings. They still run at full speed.
//   - To 30000, one node's media port is blocked.
//   - To 40000, clients request no region, so faults coincide with region learning.
//   - To 45000, guests enter through the meeting service, on one node or three. The host admits, mutes, removes, locks,
//     records, transcribes, chats, shares files, holds a webinar and keeps an attendance list. Recordings are not
//     composed, and transcripts contain no speech. Guests rename themselves and become companions. Every third
//     meeting is locked while its participants return from a fault.
//   - To 50000, the same guests are sent to groups, and vote from two tabs with retries.
//   - To 60000, one partial failure hits a meeting on two nodes of three or six, for 32 s. The pages and maille
//     status are sampled meanwhile.
//   - Above that, the checker opens what the cluster has produced. See below.
//
// go test runs the first seeds, and with FULL_TESTS=1 the schedules in testdata. With -run TestSchedules -schedules
// 'testdata/long/*', it checks that an hour without faults moves nobody.
//
// # Recordings, transcripts, SIP lines and empty rooms
//
// From seed 60001 (schedule/recording.go), the backend records a participant, a track or audio, to each node's disk, a
// shared disk (disk.go) or a bucket (bucket.go) that honours, ignores or refuses conditional writes. The faults follow
// the recording: they hit its node, its successor during the takeover, or an upload. One clock may be two minutes off.
// Every frame carries a counter, and the run remembers each counter that a chunk or a file has ever held (stored.go).
// After everyone has left, observefiles.go lets package readback compare those with the files that ListEgress lists.
//
// Some of these seeds also transcribe a speaker whose words are tones (speech.go), register a SIP line (registrar.go),
// or crash the node of a room that has just become empty. history/outside.go checks the line and the rooms.
// Some send a file in another meeting's chat (chatfile.go), start in the cluster's first second, or wipe the disks of
// the node that crashes. The time and the loss of a few frames around a freeze are exempt, and so are the last 10 s on a
// wiped disk; see readback/delay.go.
//
// # Exemptions
//
// The checker exempts the losses that the guarantees exclude, such as messages written to a failed connection. A run
// prints the exempt share of each invariant, and fails if one exceeds its figure in exemptions_test.go by more than
// goroutine scheduling explains. Some ranges of seeds are counted separately. With fewer than 200 seeds, the excess
// must also be significant in a one-sided t-test over the seeds, at 99%. That test needs at least 30 seeds.
//
// # What is not covered
//
// A track counts as playing only if livekit-client would have kept it, and video only if every frame since a keyframe
// has arrived. However, the clients use one peer connection and send two frames a second, so the simulation does not
// cover simulcast or the length of media gaps. A frozen node's I/O stops, but its timers keep running. Clock skew does
// not affect certificates or gossip. The simulated TCP has no MTU. ffmpeg cannot run in virtual time, so there are no
// composites, MP4 files or live outputs. A frozen node can still write to its disk.
package robustness
