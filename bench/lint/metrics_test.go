package lint

import "testing"

func TestFeatureMetrics(t *testing.T) {
	report(t, FeatureMetrics(tree(t)), nil)
	const code = "b.sources.Store, b.sources.Phone = d.Store, phone.Stats; d.Metrics(sip.NewMetrics(phone.Stats))"
	expect(t, FeatureMetrics([]Source{{"node/build.go", code}, {"node/sip/service.go", code}}),
		"build.go: Phone is not one of coreSources", "build.go: registers a collector")
	expect(t, Imports([]Package{
		{"maille/node/telemetry/metrics", []string{"maille/node/new"}}, {"maille/node/new", []string{"maille/node/feature"}},
	}), "telemetry must not depend on features")
}
