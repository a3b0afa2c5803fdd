// Package client is a pion-based LiveKit client for tests and benchmarks. It joins a room, publishes synthetic media
// and counts what it receives.
//
// Each payload contains its send time and a checksum, so a receiver can detect corrupt and delayed packets without
// decoding media. The client can use two peer connections (/rtc) or one (/rtc/v1). Its network is configurable, so it
// runs both in synctest bubbles and on real sockets.
package client
