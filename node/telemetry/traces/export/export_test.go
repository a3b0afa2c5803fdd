package export

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	tracepb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/node/telemetry/traces"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// collector is a fake exporter that either records spans or hangs until the export is cancelled.
type collector struct {
	hangs bool
	names []string
}

func (c *collector) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	if c.hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	for _, s := range spans {
		c.names = append(c.names, s.Name())
	}
	return nil
}

func (*collector) Shutdown(context.Context) error { return nil }

func tracer(t *testing.T, to sdk.SpanExporter, log *bytes.Buffer) *Tracer {
	t.Helper()
	tr, err := New(Config{Node: "paris-1", Exporter: to, Log: slog.New(traces.Log(slog.NewTextHandler(log, nil)))})
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

// join sends a request through the tracing handler and runs step in a child span.
func join(tr *Tracer, step func(ctx context.Context)) {
	r := httptest.NewRequest(http.MethodGet, "/rtc", nil)
	r.Header.Set("Upgrade", "websocket")
	tr.Handler("join", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ctx := traces.Start(r.Context(), "step")
		step(ctx)
		traces.End(ctx, nil)
	})).ServeHTTP(httptest.NewRecorder(), r)
}

// A hanging collector does not delay joins, and the number of spans queued for it is bounded.
func TestHangingCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		tr := tracer(t, &collector{hangs: true}, &log)
		start := time.Now()
		for range maxQueued {
			join(tr, func(context.Context) {})
		}
		if took := time.Since(start); took != 0 {
			t.Errorf("joins waited %v for the collector", took)
		}
		if got := tr.Stats(); got["queue_full"] != maxQueued || got["exported"] != 0 {
			t.Errorf("of %d spans: %v", 2*maxQueued, got)
		}
		start = time.Now()
		tr.Close()
		if took := time.Since(start); took > closeTimeout {
			t.Errorf("Close took %v", took)
		}
		synctest.Wait()
		if got := tr.Stats(); got["failed"] != maxQueued {
			t.Errorf("after Close: %v", got)
		}
		if n := strings.Count(log.String(), "OTEL_EXPORTER_OTLP_ENDPOINT"); n != 1 {
			t.Errorf("%d warnings, want one:\n%s", n, log.String())
		}
	})
}

// Without a collector, no spans are recorded but log records still carry the trace ID.
func TestLogsIncludeTraceID(t *testing.T) {
	var log bytes.Buffer
	tr := tracer(t, nil, &log)
	defer tr.Close()
	join(tr, func(ctx context.Context) {
		if traces.Recording(ctx) {
			t.Error("a trace is recorded without an exporter")
		}
		tr := slog.New(traces.Log(slog.NewTextHandler(&log, nil))).With("node", "paris-1")
		tr.InfoContext(ctx, "joined")
		if id := traces.ID(ctx); len(id) != 32 || !strings.Contains(log.String(), "node=paris-1 trace_id="+id) {
			t.Errorf("trace %q in:\n%s", id, log.String())
		}
		tr.Info("other")
	})
	if n := strings.Count(log.String(), "trace_id"); n != 1 {
		t.Errorf("%d lines have a trace:\n%s", n, log.String())
	}
}

// Exporting is enabled only by the standard environment variables.
func TestFromEnvironment(t *testing.T) {
	for _, tt := range []struct {
		name      string
		env       map[string]string
		on, fails bool
	}{
		{"nothing", nil, false, false},
		{"HTTP", map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1"}, true, false},
		{"gRPC", map[string]string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "http://127.0.0.1:1", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"}, true, false},
		{"another protocol", map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1", "OTEL_EXPORTER_OTLP_PROTOCOL": "carrier pigeon"}, false, true},
		{"turned off", map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1", "OTEL_SDK_DISABLED": "true"}, false, false},
		{"metrics alone", map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1", "OTEL_TRACES_EXPORTER": "none"}, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, name := range []string{
				"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_PROTOCOL", "OTEL_SDK_DISABLED", "OTEL_TRACES_EXPORTER",
			} {
				t.Setenv(name, tt.env[name])
			}
			e, err := FromEnvironment(t.Context())
			if (e != nil) != tt.on || (err != nil) != tt.fails {
				t.Fatalf("%v, %v", e, err)
			}
			if e != nil {
				_ = e.Shutdown(t.Context())
			}
		})
	}
}

// Spans reach the collector over OTLP/HTTP.
func TestExport(t *testing.T) {
	got := make(chan string, 1)
	srv := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		req := new(tracepb.ExportTraceServiceRequest)
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = proto.Unmarshal(body, req)
		}
		if err != nil {
			t.Error(err)
			return
		}
		for _, of := range req.ResourceSpans {
			for _, s := range of.ScopeSpans[0].Spans {
				got <- r.URL.Path + " " + s.Name
			}
		}
	}))
	defer srv.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", srv.URL)
	e, err := FromEnvironment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	tr := tracer(t, e, &log)
	traces.End(tr.Continue(t.Context(), "open session"), nil)
	tr.Close()
	if exported := tr.Stats()["exported"]; exported != 1 {
		t.Fatalf("%d spans are exported: %s", exported, log.String())
	}
	if got := <-got; got != "/v1/traces open session" {
		t.Errorf("the collector got %s", got)
	}
}
