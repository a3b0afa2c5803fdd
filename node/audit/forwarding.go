package audit

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"maille/node/audit/forward"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/https/certificate"
	adminpb "maille/proto/admin"
)

// dropReportDuration is how long maille status mentions dropped lines.
const dropReportDuration = time.Hour

// startForwarder fails for an unusable setting, but not for an unreachable collector.
func startForwarder(d feature.Deps) (*forward.Forwarder, error) {
	c := d.Config.Audit
	transport, address, err := c.Collector()
	if err != nil {
		return nil, fmt.Errorf("audit.forward %w", err)
	}
	cfg := forward.Config{
		Transport: transport, Address: address, Node: d.Config.Name, Facility: c.FacilityCode(),
		Dial: d.Net.DialContext, Log: d.Log, Faults: d.Faults,
	}
	if d.Config.DataDir != "" {
		cfg.GapFile = filepath.Join(d.Config.DataDir, "audit-gap.json")
	}
	if transport == "tls" {
		cfg.TLS, err = clientTLS(c, address, d.Log)
		if err != nil {
			return nil, err
		}
	}
	f := forward.Start(cfg)
	d.Problems(func() []*adminpb.Problem { return problems(d.Config.Name, c.Forward, f.Status(), time.Now()) })
	return f, nil
}

func clientTLS(c config.Audit, address string, log *slog.Logger) (*tls.Config, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	out := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if c.TLSCA != "" {
		text, err := os.ReadFile(c.TLSCA)
		if err != nil {
			return nil, fmt.Errorf("audit.tls_ca: %w", err)
		}
		out.RootCAs = x509.NewCertPool()
		if !out.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("audit.tls_ca: %s contains no PEM certificate", c.TLSCA)
		}
	}
	if c.TLSCert != "" {
		files, err := certificate.Load(c.TLSCert, c.TLSKey, log)
		if err != nil {
			return nil, fmt.Errorf("audit.tls_cert: %w", err)
		}
		out.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return files.Get(nil) }
	}
	return out, nil
}

func problems(node, collector string, s forward.Status, now time.Time) (out []*adminpb.Problem) {
	if s.Stalled != nil {
		out = append(out, &adminpb.Problem{
			Node: node, Text: fmt.Sprintf("%s cannot forward its audit log to %s: %v", node, collector, s.Stalled),
			Next: "check the collector and audit.forward; meetings are not affected",
		})
	}
	if d := s.Dropped; d.Total() > 0 && now.Sub(s.LastDrop) < dropReportDuration {
		out = append(out, &adminpb.Problem{
			Node: node,
			Text: fmt.Sprintf("%s did not forward %d audit log lines (queue full: %d, too large: %d, shutdown: %d)",
				node, d.Total(), d.QueueFull, d.TooLarge, d.Shutdown),
			Next: "check that the collector keeps up; if audit.dir is set, its files contain these lines",
		})
	}
	return out
}
