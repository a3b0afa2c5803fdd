// Package traces instruments the steps of a join with OpenTelemetry. Each join is one trace, which starts with the
// client's HTTP request and continues on the other nodes involved. Package export starts the traces and sends them to a
// collector.
package traces

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// Scope is the OpenTelemetry instrumentation scope name.
const Scope = "maille"

// Start starts a child span of the trace in ctx. It does nothing if ctx has no trace.
func Start(ctx context.Context, name string, attributes ...attribute.KeyValue) context.Context {
	ctx, _ = trace.SpanFromContext(ctx).TracerProvider().Tracer(Scope).Start(ctx, name, trace.WithAttributes(attributes...))
	return ctx
}

// End ends the span in ctx and marks it as failed if err is not nil. Later calls have no effect.
func End(ctx context.Context, err error) {
	span := trace.SpanFromContext(ctx)
	if err != nil {
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}

// Describe adds attributes, given as alternating names and values, to the span in ctx.
func Describe(ctx context.Context, pairs ...string) {
	if !Recording(ctx) {
		return
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		trace.SpanFromContext(ctx).SetAttributes(attribute.String(pairs[i], pairs[i+1]))
	}
}

// Step records a span that started at the given time and ends now.
func Step(ctx context.Context, name string, start time.Time, err error, attributes ...attribute.KeyValue) {
	ctx, _ = trace.SpanFromContext(ctx).TracerProvider().Tracer(Scope).Start(ctx, name, trace.WithTimestamp(start), trace.WithAttributes(attributes...))
	End(ctx, err)
}

func Recording(ctx context.Context) bool { return trace.SpanFromContext(ctx).IsRecording() }

// Carry returns ctx with the current span of the from context attached. It is for work that outlives the from context.
func Carry(ctx, from context.Context) context.Context {
	return trace.ContextWithSpan(ctx, trace.SpanFromContext(from))
}

func ID(ctx context.Context) string {
	if c := trace.SpanContextFromContext(ctx); c.HasTraceID() {
		return c.TraceID().String()
	}
	return ""
}
