// Package export starts a node's traces and sends them to a collector. Nothing is exported unless the operator
// configures a collector, but log records carry the trace ID either way.
//
// A join never blocks on the collector. Spans that the collector does not accept are dropped and counted; see
// Tracer.Stats.
package export

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"maille/node/telemetry/traces"
)

// Config configures a node's tracing.
type Config struct {
	Node, Region, Version string
	// Exporter receives the spans; nil disables exporting. Close shuts it down.
	Exporter sdk.SpanExporter
	Log      *slog.Logger
}

// Tracer starts traces on this node and continues traces started by other nodes.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer

	// These fields are nil without an exporter.
	queue     *queue
	summaries trace.Tracer
}

// New returns a Tracer. OTEL_TRACES_SAMPLER selects which joins are exported.
func New(cfg Config) (*Tracer, error) {
	res, err := resource.New(context.Background(), resource.WithAttributes(
		attribute.String("service.name", traces.Scope), attribute.String("service.version", cfg.Version),
		attribute.String("service.instance.id", cfg.Node), attribute.String("cloud.region", cfg.Region),
	), resource.WithFromEnv())
	if err != nil {
		return nil, err
	}
	t := &Tracer{}
	options := []sdk.TracerProviderOption{sdk.WithResource(res)}
	if cfg.Exporter == nil {
		options = append(options, sdk.WithSampler(sdk.NeverSample())) // records nothing, but still generates IDs for the logs
	} else {
		t.queue = newQueue(cfg.Exporter, cfg.Log)
		options = append(options, sdk.WithSpanProcessor(t.queue))
		t.summaries = sdk.NewTracerProvider(append(options, sdk.WithSampler(sdk.AlwaysSample()))...).Tracer(traces.Scope)
	}
	t.provider = sdk.NewTracerProvider(options...)
	t.tracer = t.provider.Tracer(traces.Scope)
	return t, nil
}

// closeTimeout limits how long Close waits for the collector.
const closeTimeout = 2 * time.Second

// Close exports the remaining spans, if the collector accepts them within closeTimeout.
func (t *Tracer) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // spans that fail to export are counted in Stats
	if t.queue != nil {
		t.queue.abandon()
	}
}

// Stats counts spans by export outcome.
func (t *Tracer) Stats() map[string]uint64 {
	if t.queue == nil {
		return nil
	}
	return t.queue.stats()
}

// Handler starts a trace for every request that may be a join: a WebSocket upgrade, or a POST for WHIP and WHEP. The
// root span ends when the request does, or earlier if the handler calls End.
func (t *Tracer) Handler(name string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost && r.Header.Get("Upgrade") == "" {
			next.ServeHTTP(w, r)
			return
		}
		// Always start a new trace. If clients could supply the parent span, they could force all their requests to be
		// sampled.
		ctx, span := t.tracer.Start(r.Context(), name, trace.WithNewRoot(), trace.WithSpanKind(trace.SpanKindServer))
		defer span.End()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// Continue starts a span for work requested by another node. ctx must come from one of this package's interceptors.
func (t *Tracer) Continue(ctx context.Context, name string) context.Context {
	ctx, _ = t.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer))
	return ctx
}
