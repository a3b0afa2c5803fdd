package loadtest

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	dto "github.com/prometheus/client_model/go"
)

// reading holds the metrics scraped from a node. Counters are totals since the node started.
type reading struct {
	cpu          time.Duration
	memory       int64 // resident, bytes
	packets      int64 // media packets sent to clients
	participants int
	leader       bool
	links        map[string]linkReading // by peer
}

// linkReading holds the metrics of a node's link to one peer.
type linkReading struct {
	up             bool
	packets, bytes int64 // sent to the peer
	lost           int64 // sent by the peer but never received
	rtt            time.Duration
}

const (
	// scrapeTimeout is short, because a node on the same machine responds within a few milliseconds.
	scrapeTimeout = 2 * time.Second
	// maxMetricsSize limits a metrics response, in bytes. It is several times the response size of a node in a 32-node
	// mesh.
	maxMetricsSize = 8 << 20
)

// scrape reads a node's metrics.
func scrape(ctx context.Context, c *http.Client, addr string) (reading, error) {
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return reading{}, err
	}
	req.Header.Set("Accept-Encoding", "identity") // compressing every second would count as the server's CPU time
	res, err := c.Do(req)
	if err != nil {
		return reading{}, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return reading{}, fmt.Errorf("metrics: %s", res.Status)
	}
	return parseMetrics(io.LimitReader(res.Body, maxMetricsSize))
}

func parseMetrics(r io.Reader) (reading, error) {
	text, err := wantedLines(r)
	if err != nil {
		return reading{}, fmt.Errorf("metrics: %w", err)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(text)
	if err != nil {
		return reading{}, fmt.Errorf("metrics: %w", err)
	}
	out := reading{links: make(map[string]linkReading)}
	each(families["process_cpu_seconds_total"], func(v float64, _ labels) { out.cpu = seconds(v) })
	each(families["process_resident_memory_bytes"], func(v float64, _ labels) { out.memory = int64(v) })
	each(families["maille_participants_active"], func(v float64, _ labels) { out.participants = int(v) })
	each(families["maille_raft_is_leader"], func(v float64, _ labels) { out.leader = v == 1 })
	each(families["maille_client_packets_total"], func(v float64, l labels) {
		if l["direction"] == "out" {
			out.packets += int64(v)
		}
	})
	link := func(name string, set func(*linkReading, float64, labels)) {
		each(families[name], func(v float64, l labels) {
			of := out.links[l["peer"]]
			set(&of, v, l)
			out.links[l["peer"]] = of
		})
	}
	link("maille_link_up", func(r *linkReading, v float64, _ labels) { r.up = v == 1 })
	link("maille_link_rtt_seconds", func(r *linkReading, v float64, _ labels) { r.rtt = seconds(v) })
	link("maille_link_packets_lost_total", func(r *linkReading, v float64, _ labels) { r.lost = int64(v) })
	link("maille_link_packets_total", func(r *linkReading, v float64, l labels) {
		if l["direction"] == "out" {
			r.packets = int64(v)
		}
	})
	link("maille_link_bytes_total", func(r *linkReading, v float64, l labels) {
		if l["direction"] == "out" {
			r.bytes = int64(v)
		}
	})
	return out, nil
}

// wantedMetrics are the prefixes of the names that parseMetrics reads.
var wantedMetrics = []string{"process_", "maille_participants_", "maille_raft_is_", "maille_client_", "maille_link_"}

// wantedLines drops the node's other metrics, which are most of them. The garbage of parsing them would start a
// collection with every scrape, and delay the emulated network. It keeps other text, which the parser then rejects.
func wantedLines(r io.Reader) (*bytes.Buffer, error) {
	var out bytes.Buffer
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxMetricsSize)
	for lines.Scan() {
		name := bytes.TrimPrefix(bytes.TrimPrefix(lines.Bytes(), []byte("# HELP ")), []byte("# TYPE "))
		starts := func(prefix string) bool { return bytes.HasPrefix(name, []byte(prefix)) }
		if slices.ContainsFunc(wantedMetrics, starts) || !starts("maille_") && !starts("go_") {
			out.Write(lines.Bytes())
			out.WriteByte('\n')
		}
	}
	return &out, lines.Err()
}

type labels map[string]string

// each calls do with the value and labels of every sample of a counter or gauge.
func each(f *dto.MetricFamily, do func(float64, labels)) {
	for _, m := range f.GetMetric() {
		l := make(labels)
		for _, pair := range m.GetLabel() {
			l[pair.GetName()] = pair.GetValue()
		}
		do(m.GetCounter().GetValue()+m.GetGauge().GetValue()+m.GetUntyped().GetValue(), l)
	}
}

func seconds(v float64) time.Duration { return time.Duration(v * float64(time.Second)) }
