// Package budget limits the CPU time and memory that one client's DTLS and SCTP traffic can cost inside pion. Package
// rtc consults it before it passes a packet to pion: Handshakes covers the DTLS handshake, and SCTP covers the data
// channels. Replies covers the DTLS 1.3 messages after the handshake, which only pion can read. The package does no I/O
// and takes the current time as an argument.
package budget
