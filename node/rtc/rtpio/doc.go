// Package rtpio moves client RTP and RTCP between the sockets and decrypted packets, in both directions. ICE, DTLS and
// SCTP are handled by pion, which shares the sockets and receives every datagram that is not media (see Rest).
//
// A reader goroutine reads a batch of datagrams from the kernel, decrypts them and passes them to their tracks. This is
// called a turn. Packets sent during a turn are encrypted into one buffer per client and written together when the turn
// ends, because a system call costs more than encrypting a packet. A busy node holds packets for up to 4 ms to build
// larger batches (see sender.go); other nodes send them immediately.
//
// A client's media is accepted from any address that has sent an authenticated packet. The first packet from an address
// goes through pion, which identifies the likely client from its connectivity checks. Later packets are matched to the
// client by source address.
//
// The readers, the senders and the scheduler serve all clients. They do each client's work under that client's
// fault.Unit, so a panic closes one client.
package rtpio
