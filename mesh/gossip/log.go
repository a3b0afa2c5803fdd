package gossip

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"maille/relay/leaky"
)

// Rate limit (lines per second) and burst size for memberlist's log output. Without the limit, anyone sending garbage
// could cause one log line per packet.
const (
	logRate  = 5
	logBurst = 20
)

// debugPrefixes lists the prefixes of messages that memberlist repeats for every dead node and lossy path. They are
// logged at debug level, because this package already logs once when a node is gone.
var debugPrefixes = []string{
	"Suspect ", "Marking ", "Refuting ", "Failed fallback TCP ping", "Failed to send", "Failed to receive", "failed to receive",
	"Failed to read remote state", "Failed to push local state", "Push/Pull with", "Got ping for unexpected node",
}

// warnPrefixes lists the prefixes of messages that an operator can act on: wrong keys, names, addresses or firewall
// rules. The other messages that memberlist logs as errors describe problems on a peer.
var warnPrefixes = []string{
	"Decrypt packet failed", "discarding packet", "discarding stream", "Binding to public address", "Rejected ",
	"Conflicting address", "Was able to connect", "Remote node state size", "handler queue full",
}

func hasAnyPrefix(text string, list []string) bool {
	return slices.ContainsFunc(list, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

// memberlistLogger returns a logger for memberlist that writes to l.
func memberlistLogger(l *slog.Logger) *log.Logger {
	return log.New(&logWriter{log: l, limit: leaky.Limiter{Rate: logRate, Burst: logBurst}}, "", 0)
}

type logWriter struct {
	log     *slog.Logger
	limit   leaky.Limiter
	skipped atomic.Uint64
}

func (w *logWriter) Write(b []byte) (int, error) {
	text := string(bytes.TrimSpace(b))
	level := slog.LevelInfo
	if tag, rest, ok := strings.Cut(text, "] "); ok && strings.HasPrefix(tag, "[") {
		text = rest
		if tag == "[DEBUG" {
			level = slog.LevelDebug
		}
	}
	text = strings.TrimPrefix(text, "memberlist: ")
	switch {
	case hasAnyPrefix(text, debugPrefixes):
		level = slog.LevelDebug
	case hasAnyPrefix(text, warnPrefixes):
		level = slog.LevelWarn
	}
	ctx := context.Background()
	if !w.log.Enabled(ctx, level) {
		return len(b), nil
	}
	if !w.limit.Take(time.Now()) {
		w.skipped.Add(1)
		return len(b), nil
	}
	args := []any{}
	if n := w.skipped.Swap(0); n > 0 {
		args = append(args, "skipped", n)
	}
	w.log.Log(ctx, level, "gossip: "+text, args...)
	return len(b), nil
}
