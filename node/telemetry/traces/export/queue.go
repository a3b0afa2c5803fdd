package export

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"maille/relay/leaky"
)

const (
	// maxQueued limits the spans queued for the collector. At about 10 spans per join, it covers several minutes of
	// joins.
	maxQueued = 4096
	// exportTimeout limits one export attempt. The spans produced during an attempt must fit in the queue.
	exportTimeout = 10 * time.Second
	// warnInterval is the minimum time between warnings about failed exports.
	warnInterval = 10 * time.Minute
)

// queue passes spans to an exporter in batches. It tracks the queue length itself, because the SDK's processor does not
// report the spans that it drops.
type queue struct {
	sdk.SpanProcessor
	ctx     context.Context // cancelled to abort exports in progress
	abandon context.CancelFunc
	log     *slog.Logger
	warning leaky.Limiter

	queued, exported, failed, dropped atomic.Int64
}

func newQueue(to sdk.SpanExporter, log *slog.Logger) *queue {
	q := &queue{log: log, warning: leaky.Every(warnInterval)}
	q.ctx, q.abandon = context.WithCancel(context.Background())
	q.SpanProcessor = sdk.NewBatchSpanProcessor(&exporter{to, q}, sdk.WithMaxQueueSize(maxQueued), sdk.WithExportTimeout(exportTimeout))
	return q
}

// OnEnd queues a finished span for export. It never blocks.
func (q *queue) OnEnd(s sdk.ReadOnlySpan) {
	if !s.SpanContext().IsSampled() {
		return
	}
	if q.queued.Add(1) > maxQueued {
		q.queued.Add(-1)
		q.dropped.Add(1)
		return
	}
	q.SpanProcessor.OnEnd(s)
}

func (q *queue) stats() map[string]uint64 {
	return map[string]uint64{"exported": uint64(q.exported.Load()), "failed": uint64(q.failed.Load()), "queue_full": uint64(q.dropped.Load())}
}

// exporter counts exported and failed spans. It never returns an error, because the SDK would print each error to
// standard error.
type exporter struct {
	sdk.SpanExporter
	q *queue
}

func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.q.ctx, cancel)()
	err := e.SpanExporter.ExportSpans(ctx, spans)
	n := int64(len(spans))
	e.q.queued.Add(-n)
	if err == nil {
		e.q.exported.Add(n)
		return nil
	}
	e.q.failed.Add(n)
	if e.q.warning.Take(time.Now()) {
		e.q.log.Warn("failed to export spans to the trace collector; check OTEL_EXPORTER_OTLP_ENDPOINT", "spans", n, "err", err)
	}
	return nil
}
