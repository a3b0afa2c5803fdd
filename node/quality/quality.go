// Package quality sums up the call quality of a node's clients. It exports metrics, and reports a problem to
// `maille status` while calls are poor. It keeps no personal data, so it also runs with session history turned off.
package quality

import (
	"time"

	"maille/node/feature"
	"maille/node/quality/connevent"
	adminpb "maille/proto/admin"
)

// Service follows the connections of the node's clients. It has no goroutines.
type Service struct {
	metrics *Metrics
	recent  window
}

// New registers the feature.
func New(d feature.Deps) (*Service, error) {
	s := &Service{metrics: NewMetrics()}
	d.Metrics(s.metrics)
	d.Events.SubscribeConnections(s.observe)
	d.Problems(func() []*adminpb.Problem { return s.recent.problems(d.Config.Name, time.Now()) })
	return s, nil
}

func (s *Service) observe(e connevent.Event) {
	if e.Kind == connevent.Connected {
		s.metrics.keyExchanges.WithLabelValues(e.KeyExchange.Version, e.KeyExchange.Group).Inc()
	}
	if e.Kind == connevent.Sampled {
		s.metrics.addSample(e.Sample)
		s.recent.add(e.At, e.Sample)
	} else if outcome := e.JoinOutcome(); outcome != "" {
		s.metrics.joins.WithLabelValues(outcome).Inc()
	}
}

// Close implements feature.Feature.
func (*Service) Close() error { return nil }
