// Package mediaio sends and receives a participant's media outside pion, which only negotiates, connects and carries
// the data channels. pion's layers of locks, copies and goroutines would cost more CPU time than the server under test.
//
//   - conn.go: Conn.Follow makes the media of a peer connection use the candidate pair that pion selects
//   - stream.go: Stream.Write sends RTP, and keeps what retransmissions and sender reports need
//   - history.go: history.resend finds a packet to retransmit
//   - socket_linux.go: Batch.Read reads a socket without waking a goroutine
//   - watcher_linux.go: Watcher.Poll saves reading the sockets that are empty
//   - keys.go: Keys.Write derives the SRTP keys from pion's DTLS handshake
//   - srtp.go: session.sealRTP and session.openRTP implement SRTP
//   - packet.go: ReadRTCP and ParseFormat parse RTCP and SDP
package mediaio
