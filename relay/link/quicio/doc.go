// Package quicio makes unmodified quic-go carry real-time media in DATAGRAM frames (RFC 9221).
//
// quic-go is built for reliable streams. This package changes what that gets wrong for media:
//   - NewReno slows down at every lost packet. Conn.OpenWindow leaves the rate to the caller's own congestion control
//     (internals.go).
//   - It discards packets that others have overtaken. A Conn accepts them, once each (latepackets.go).
//   - It makes a system call for most packets. A Socket batches them (writer.go).
//   - It drops packets beyond 256 that wait for a connection, and datagrams beyond 128 that wait for the application.
//     The Socket paces the former (inbox.go), and a Conn queues the latter itself (conn.go).
//   - It does not tell when a datagram left or arrived, so waiting for the CPU would look like congestion. A Conn
//     provides the kernel's arrival times (inbox.go), and a Socket times single packets at both ends (stamp.go).
//
// A Conn is its connection's qlog trace, because quic-go records packets on the connection's own goroutine.
package quicio
