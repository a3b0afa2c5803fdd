package integration

import (
	"context"
	"log/slog"
)

// panicWatch fails the test when a node logs a recovered panic, which would otherwise go unnoticed.
type panicWatch struct {
	slog.Handler
	c *Cluster
}

func (w panicWatch) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= slog.LevelError || w.Handler.Enabled(ctx, l)
}

func (w panicWatch) Handle(ctx context.Context, r slog.Record) error {
	attrs := make(map[string]slog.Value)
	r.Attrs(func(a slog.Attr) bool {
		attrs[a.Key] = a.Value
		return true
	})
	if v, ok := attrs["panic"]; ok && !w.c.ExpectPanics.Load() {
		w.c.t.Errorf("a node recovered from a panic: %v\n%v", v, attrs["stack"])
	}
	if !w.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return w.Handler.Handle(ctx, r)
}

func (w panicWatch) WithAttrs(attrs []slog.Attr) slog.Handler {
	return panicWatch{w.Handler.WithAttrs(attrs), w.c}
}

func (w panicWatch) WithGroup(name string) slog.Handler {
	return panicWatch{w.Handler.WithGroup(name), w.c}
}
