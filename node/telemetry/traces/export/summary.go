package export

import (
	"context"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
)

// Summary exports finished work as a trace of one span, regardless of OTEL_TRACES_SAMPLER. It never blocks.
func (t *Tracer) Summary(name string, start, end time.Time, fields []slog.Attr) {
	if t.summaries == nil {
		return
	}
	_, span := t.summaries.Start(context.Background(), name, trace.WithTimestamp(start))
	for _, f := range fields {
		if f.Value.Kind() == slog.KindInt64 {
			span.SetAttributes(attribute.Int64(f.Key, f.Value.Int64()))
		} else {
			span.SetAttributes(attribute.String(f.Key, f.Value.String()))
		}
	}
	span.End(trace.WithTimestamp(end))
}
