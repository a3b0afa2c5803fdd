package integration

import (
	"cmp"
	"context"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"maille/node"
)

// collector gathers the spans of all nodes.
type collector struct {
	mu    sync.Mutex // guards spans
	spans tracetest.SpanStubs
}

func (c *collector) ExportSpans(_ context.Context, spans []sdktrace.ReadOnlySpan) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spans = append(c.spans, tracetest.SpanStubsFromReadOnlySpans(spans)...)
	return nil
}

func (*collector) Shutdown(context.Context) error { return nil }

func attribute(of tracetest.SpanStub, name string) string {
	for _, a := range slices.Concat(of.Attributes, of.Resource.Attributes()) {
		if string(a.Key) == name {
			return a.Value.AsString()
		}
	}
	return ""
}

// join formats the trace of a participant's join as one line per span, indented under its parent. Spans of the same
// connection are grouped together.
func (c *collector) join(identity string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	slices.SortStableFunc(c.spans, func(a, b tracetest.SpanStub) int {
		return cmp.Or(strings.Compare(attribute(a, "connection"), attribute(b, "connection")), a.EndTime.Compare(b.EndTime))
	})
	var out []string
	var add func(tracetest.SpanStub, string)
	add = func(s tracetest.SpanStub, indent string) {
		line := indent + attribute(s, "service.instance.id") + ": " + s.Name
		if connection := attribute(s, "connection"); connection != "" {
			line += " of " + connection
		}
		out = append(out, line)
		for _, below := range c.spans {
			if below.SpanContext.TraceID() == s.SpanContext.TraceID() && below.Parent.SpanID() == s.SpanContext.SpanID() {
				add(below, indent+"  ")
			}
		}
	}
	for _, s := range c.spans {
		if attribute(s, "identity") == identity && s.Name != "session" && !s.Parent.IsValid() {
			add(s, "")
		}
	}
	return out
}

// id returns the trace ID of a participant's join.
func (c *collector) id(identity string) string {
	for _, s := range c.spans {
		if attribute(s, "identity") == identity && s.Name != "session" {
			return s.SpanContext.TraceID().String()
		}
	}
	return ""
}

// A join whose entry node differs from its media node produces a single trace, from the request to the first packets.
func TestJoinIsOneTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spans := new(collector)
		var log logBuffer
		c := start(t, 71, 20*time.Millisecond, func(o *node.Options) { o.Spans, o.Log = spans, slog.New(slog.NewTextHandler(&log, nil)) }, "paris", "lyon", "brest")
		leader, rest := c.Leader()
		entry, media := rest[0], rest[1]
		ann := c.Join(entry, "standup", "ann", media)
		bob := c.Join(media, "standup", "bob")
		a := ann.PublishAudio(20)
		b := bob.PublishAudio(20)
		bob.WaitPackets(a.Info.Sid, 5)
		ann.WaitPackets(b.Info.Sid, 5)
		ann.Close()
		bob.Close()
		c.Close() // flushes the remaining spans
		got := spans.join("ann")
		want := []string{
			entry + ": join",
			"  " + entry + ": check token",
			"  " + entry + ": choose node",
			"    " + leader + ": maille.mesh.Placement/Join",
			"  " + entry + ": ask media node",
			"    " + media + ": open session",
			"      " + media + ": join room",
			"        " + media + ": ICE of publisher",
			"        " + media + ": DTLS of publisher",
			"        " + media + ": first packet received of publisher",
			"        " + media + ": ICE of subscriber",
			"        " + media + ": DTLS of subscriber",
			"        " + media + ": first packet sent of subscriber",
		}
		if diff := gocmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		for _, line := range []string{"signalling proxied.* node=" + entry, "participant joined.* node=" + media} {
			line += ".* identity=ann .*trace_id=" + spans.id("ann")
			if !regexp.MustCompile(line).MatchString(log.String()) {
				t.Errorf("no line like %s in the log:\n%s", line, log.String())
			}
		}
	})
}

// stuckCollector blocks every export until the node cancels it.
type stuckCollector struct{}

func (stuckCollector) ExportSpans(ctx context.Context, _ []sdktrace.ReadOnlySpan) error {
	<-ctx.Done()
	return ctx.Err()
}

func (stuckCollector) Shutdown(context.Context) error { return nil }

// A collector that hangs does not slow joins.
func TestStuckCollectorDoesNotSlowJoins(t *testing.T) {
	took := make(map[bool]time.Duration)
	for _, stuck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := start(t, 72, 20*time.Millisecond, func(o *node.Options) {
				if stuck {
					o.Spans = stuckCollector{}
				}
			}, "paris", "lyon", "brest")
			c.Join("paris", "standup", "ann", "lyon").Close()
			time.Sleep(10 * time.Second) // let the first export start and block
			began := time.Now()
			c.Join("paris", "standup", "bob", "lyon")
			took[stuck] = time.Since(began)
			if exported := c.Metrics("paris")[`maille_trace_spans_total{outcome="exported"}`]; exported != 0 {
				t.Errorf("%v spans are exported", exported)
			}
		})
	}
	const roundTrips = 100 * time.Millisecond // clients randomize some retransmission timers
	if took[true] > took[false]+roundTrips {
		t.Errorf("a join takes %v with a collector that hangs, and %v without one", took[true], took[false])
	}
}
