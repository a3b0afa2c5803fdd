package loadtest

import (
	"fmt"
	"maps"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"maille/bench/load/report"
)

// serveMetrics serves the live figures at Options.Metrics, if it is set, until stop is called.
func (r *run) serveMetrics() (stop func(), _ error) {
	if r.o.Metrics == "" {
		return func() {}, nil
	}
	listener, err := net.Listen("tcp", r.o.Metrics)
	if err != nil {
		return nil, fmt.Errorf("--metrics-listen: %w", err)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(report.LiveMetrics(func() map[string]report.Live {
		r.mu.Lock()
		defer r.mu.Unlock()
		return maps.Clone(r.live)
	}))
	server := &http.Server{Handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), ReadTimeout: scrapeTimeout}
	go func() { _ = server.Serve(listener) }()
	r.logf("metrics  http://%s/metrics", listener.Addr())
	return func() { _ = server.Close() }, nil
}
