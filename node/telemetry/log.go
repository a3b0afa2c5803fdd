package telemetry

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"reflect"
	"strings"
)

// NewLogger returns a logger that writes to f, as text if f is a terminal and as JSON otherwise.
func NewLogger(f *os.File, level slog.Leveler) *slog.Logger {
	info, err := f.Stat()
	terminal := err == nil && info.Mode()&os.ModeCharDevice != 0
	return slog.New(handler(f, terminal, level))
}

func handler(w io.Writer, terminal bool, level slog.Leveler) slog.Handler {
	o := &slog.HandlerOptions{Level: level, ReplaceAttr: truncate}
	if terminal {
		return slog.NewTextHandler(w, o)
	}
	o.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr { return nameEnum(groups, truncate(groups, a)) }
	return slog.NewJSONHandler(w, o)
}

// maxValueSize limits a logged string or error, in bytes. Many repeat what a client has sent, which can be megabytes long.
// It fits the longest messages of the node itself, and keeps a line within the 16 KiB at which container runtimes split it.
const maxValueSize = 4 << 10

// truncate applies maxValueSize to everything except the stack trace of a panic.
func truncate(_ []string, a slog.Attr) slog.Attr {
	var text string
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		if err, ok := a.Value.Any().(error); ok {
			text = fmt.Sprint(err) // unlike Error, it survives a nil pointer
		} else if v := reflect.ValueOf(a.Value.Any()); v.Kind() == reflect.String {
			text = v.String()
		}
	}
	if len(text) <= maxValueSize || a.Key == "stack" {
		return a
	}
	return slog.String(a.Key, strings.ToValidUTF8(text[:maxValueSize], "")+"…")
}

// nameEnum replaces the number of an enumeration value with its name, which only the text handler does by itself.
func nameEnum(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() != slog.KindAny {
		return a
	}
	if named, ok := a.Value.Any().(fmt.Stringer); ok {
		if v := reflect.ValueOf(named); v.CanInt() || v.CanUint() {
			return slog.String(a.Key, named.String())
		}
	}
	return a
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
