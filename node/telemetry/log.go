package telemetry

import (
	"context"
	"io"
	"log/slog"
	"os"
)

// NewLogger returns a logger that writes to f, as text if f is a terminal and as JSON otherwise.
func NewLogger(f *os.File, level slog.Leveler) *slog.Logger {
	info, err := f.Stat()
	terminal := err == nil && info.Mode()&os.ModeCharDevice != 0
	return slog.New(handler(f, terminal, level))
}

func handler(w io.Writer, terminal bool, level slog.Leveler) slog.Handler {
	o := &slog.HandlerOptions{Level: level}
	if terminal {
		return slog.NewTextHandler(w, o)
	}
	return slog.NewJSONHandler(w, o)
}

// Calm returns a handler that demotes warnings to info level whenever the leaving function returns true, because broken
// connections are expected when a node shuts down. Errors keep their level.
func Calm(h slog.Handler, leaving func() bool) slog.Handler { return &demotingHandler{h, leaving} }

type demotingHandler struct {
	slog.Handler
	leaving func() bool
}

func (c *demotingHandler) lower(l slog.Level) slog.Level {
	if l == slog.LevelWarn && c.leaving() {
		return slog.LevelInfo
	}
	return l
}

func (c *demotingHandler) Enabled(ctx context.Context, l slog.Level) bool {
	return c.Handler.Enabled(ctx, c.lower(l))
}

func (c *demotingHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level = c.lower(r.Level); !c.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return c.Handler.Handle(ctx, r)
}

func (c *demotingHandler) WithAttrs(as []slog.Attr) slog.Handler {
	return &demotingHandler{c.Handler.WithAttrs(as), c.leaving}
}

func (c *demotingHandler) WithGroup(name string) slog.Handler {
	return &demotingHandler{c.Handler.WithGroup(name), c.leaving}
}
