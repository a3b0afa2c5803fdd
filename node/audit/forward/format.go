package forward

import (
	"fmt"
	"time"
)

const (
	// appName differs from the name in the node's ordinary log, so that a collector can separate the two.
	appName = "maille-audit"

	// Severities of RFC 5424, section 6.2.1.
	severityWarning = 4
	severityInfo    = 6

	// syslogTime has the six decimals that RFC 5424, section 6.2.3, allows at most.
	syslogTime = "2006-01-02T15:04:05.000000Z"
)

// format returns the message for a line. Users' text is only in l.JSON, in which line breaks and the other ASCII
// control characters are escaped, so it cannot end a message or a journal field.
func format(cfg Config, l Line) []byte {
	severity := severityInfo
	if l.Event == GapEvent {
		severity = severityWarning
	}
	priority := cfg.Facility*8 + severity
	switch cfg.Transport {
	case "journal": // https://systemd.io/JOURNAL_NATIVE_PROTOCOL
		return fmt.Appendf(nil,
			"PRIORITY=%d\nSYSLOG_FACILITY=%d\nSYSLOG_IDENTIFIER=%s\nMAILLE_NODE=%s\nMAILLE_EVENT=%s\nMESSAGE=%s\n",
			severity, cfg.Facility, appName, cfg.Node, l.Event, l.JSON)
	case "unix": // the format of syslog(3), because journald, which often owns /dev/log, does not parse RFC 5424
		return fmt.Appendf(nil, "<%d>%s %s: %s\n", priority, l.Time.Local().Format(time.Stamp), appName, l.JSON)
	}
	// RFC 5424. The text has no byte order mark, which collectors would store as part of the line.
	message := fmt.Appendf(nil, "<%d>1 %s %s %s - %s - %s",
		priority, l.Time.UTC().Format(syslogTime), cfg.Node, appName, l.Event, l.JSON)
	if cfg.Transport == "udp" { // RFC 5426: one message per datagram
		return message
	}
	return fmt.Appendf(nil, "%d %s", len(message), message) // octet counting: RFC 6587, section 3.4.1, and RFC 5425
}
