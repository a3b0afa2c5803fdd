// Package rtpio moves client RTP and RTCP between the sockets and decrypted packets, in both directions. ICE, DTLS and
// SCTP share the sockets, and receive every datagram that is not media (see Config.Other).
//
// The clients are divided into one shard per core, by a hash of their address. A loop reads, forwards, encrypts, sends
// and runs the timed jobs for the clients of its shards. One pass over that work is called a turn. Packets that a turn
// sends are encrypted into one buffer per client and written together, because a system call costs more than encrypting
// a packet. An idle loop starts a turn for each packet, and a busy one on a tick (pace.go). Every second tick is a beat
// of the relay.Cadence, on which the links send small video.
//
// Waking a thread costs more than forwarding a packet, so only as many loops run as the load needs (balance.go). The
// kernel steers each client's datagrams to the socket of its loop (udp.Port). A track passes each packet once to every
// shard that has subscribers (track.Queue), whichever goroutine received it.
//
// A loop that falls behind reads its socket and forwards audio first, and lets video wait (backlog.go). It measures how
// far it is behind (pressure.go), so that the node can shed video.
//
// A client's media is accepted from any address that has sent an authenticated packet. The first packet from an address
// goes through ICE, which identifies the likely client from its connectivity checks. Later packets are matched to the
// client by source address.
//
// A loop does each client's work under that client's fault.Unit, so a panic closes one client. Other goroutines can also
// send to a client and schedule its jobs, so its state has locks, which are rarely contended.
package rtpio
