package rtc

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/pion/logging"
)

// logger logs pion's warnings and errors at debug level, because clients can trigger them at will. It is also pion's
// logger factory.
type logger struct {
	log   *slog.Logger
	scope string
}

func (l logger) NewLogger(scope string) logging.LeveledLogger { return logger{l.log, scope} }

func (l logger) Trace(string)          {}
func (l logger) Tracef(string, ...any) {}
func (l logger) Debug(string)          {}
func (l logger) Debugf(string, ...any) {}
func (l logger) Info(string)           {}
func (l logger) Infof(string, ...any)  {}

func (l logger) Warn(m string)             { l.put("warn", "%s", m) }
func (l logger) Warnf(f string, a ...any)  { l.put("warn", f, a...) }
func (l logger) Error(m string)            { l.put("error", "%s", m) }
func (l logger) Errorf(f string, a ...any) { l.put("error", f, a...) }

func (l logger) put(level, f string, a ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("pion "+level, "scope", l.scope, "msg", fmt.Sprintf(f, a...))
	}
}
