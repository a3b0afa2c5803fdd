package main

import (
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// notify sends state lines such as READY=1 to systemd, as described in sd_notify(3). It does nothing unless systemd
// started the process with Type=notify.
func notify(state ...string) error {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return nil
	}
	// Both systemd and package net treat a leading @ as an abstract socket.
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte(strings.Join(state, "\n")))
	return err
}

// extend returns the state line that asks systemd to extend its timeout by the given duration, even if the unit's own
// timeout is shorter.
func extend(by time.Duration) string { return fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", by.Microseconds()) }
