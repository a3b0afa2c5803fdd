// Package repair detects which packets of an encoding were lost on a link. The sender may skip sequence numbers
// deliberately, so it labels each packet with the sequence number of the previous one it sent (History), and the
// receiver requests any packets missing from that chain (Chain). The package does no I/O and takes the current time as
// an argument.
package repair
