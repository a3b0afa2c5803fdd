package rtc

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/pion/logging"

	"maille/node/guard"
)

// loggers is pion's logger factory. Its loggers also count the packets that pion rejects, which pion only reports in
// its log.
type loggers struct {
	log     *slog.Logger
	refused *guard.Counts
}

func (l loggers) NewLogger(scope string) logging.LeveledLogger {
	return logger{log: l.log.With("scope", scope), refused: l.refused, scope: scope}
}

// logger logs pion's warnings and errors at debug level, because clients can trigger them at will.
type logger struct {
	log     *slog.Logger
	refused *guard.Counts
	scope   string
}

// Log scopes whose messages are counted. scopeICE is defined by pion.
const (
	scopeICE = "ice"
	scopeMux = "mux"
)

// muxRefusals are the UDP mux's log messages for STUN packets that do not identify a session.
var muxRefusals = []string{"Failed to handle decode ICE from %s: %v", "No Username attribute in STUN message from %s"}

func (l logger) Trace(string)          {}
func (l logger) Debug(string)          {}
func (l logger) Debugf(string, ...any) {}
func (l logger) Info(string)           {}
func (l logger) Infof(string, ...any)  {}

// Tracef counts packets on the media port that come from an unknown address and are not STUN checks.
func (l logger) Tracef(f string, _ ...any) {
	if l.scope == scopeMux && strings.HasPrefix(f, "Dropping packet") {
		l.refused.Add(guard.Address)
	}
}

func (l logger) Warnf(f string, a ...any) {
	// ICE discards checks that lack the session's password, and packets from addresses that have not sent a valid
	// check.
	if l.scope == scopeICE && strings.HasPrefix(f, "Discard") || l.scope == scopeMux && slices.Contains(muxRefusals, f) {
		l.refused.Add(guard.Address)
	}
	l.put("warn", f, a...)
}

func (l logger) Warn(m string)             { l.put("warn", "%s", m) }
func (l logger) Error(m string)            { l.put("error", "%s", m) }
func (l logger) Errorf(f string, a ...any) { l.put("error", f, a...) }

func (l logger) put(level, f string, a ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("pion "+level, "msg", fmt.Sprintf(f, a...))
	}
}
