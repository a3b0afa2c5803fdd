// Package budget limits the CPU time and memory that one client's DTLS and SCTP traffic can cost inside pion. Package
// rtc consults it before it passes a packet to pion: Handshakes covers the DTLS handshake, and SCTP covers the data
// channels. The package does no I/O and takes the current time as an argument.
package budget
