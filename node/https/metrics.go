package https

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Service.Certificates.
func NewMetrics(certificates func() map[string]Validity) scrape.Func {
	return func(r scrape.Emitter) {
		for domain, v := range certificates() {
			r.Gauge("https_certificate_expiry_timestamp_seconds", float64(v.Expiry), "Unix time at which the certificate expires, or 0 if it has not been obtained yet.", "domain", domain)
			r.Gauge("https_certificate_lifetime_seconds", v.Lifetime.Seconds(), "Length of the certificate's validity period.", "domain", domain)
		}
	}
}
