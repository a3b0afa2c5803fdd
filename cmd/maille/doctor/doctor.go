// Package doctor checks whether a machine is fit to run a node with a given configuration, and says what to fix. It
// changes nothing, and contacts only the hosts that the configuration names.
package doctor

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/netip"
	"time"

	"maille/cmd/maille/doctor/diskcrypt"
	"maille/mesh"
	"maille/node/config"
)

// Status is the outcome of a check. The values appear in JSON output and must not change.
type Status string

const (
	OK      Status = "ok"
	Warning Status = "warning" // the node works, but not as well as it could
	Failed  Status = "failed"  // the node cannot start, or clients cannot use it
)

// Finding is one result of a check.
type Finding struct {
	Check  string `json:"check"`
	Status Status `json:"status"`
	Text   string `json:"text"`
	Fix    string `json:"fix,omitempty"`
}

// Machine is what the checks can observe.
type Machine struct {
	Now time.Time
	Net mesh.Net
	// Lookup resolves a host name, or parses an IP address.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// Roots are the CAs that clients are assumed to trust. nil means those of this machine.
	Roots           *x509.CertPool
	ReadFile        func(name string) ([]byte, error)
	ReadCertificate func(certFile, keyFile string) (*tls.Certificate, error)
	// Synchronised reports whether the kernel considers its clock synchronised.
	Synchronised func() (bool, error)
	// Encrypted returns the name of the mechanism that encrypts a directory, or "" if it finds none. nil means
	// diskcrypt.Detect.
	Encrypted func(dir string) (string, error)
	// FFmpeg returns an error if ffmpeg is missing or lacks something that a node uses.
	FFmpeg func(context.Context) error
	// Effects is true if this build contains the libraries for background blur and the noise filter.
	Effects bool
	// Running is true if a node answers on the configured admin port.
	Running bool
	// Peers is the number of other nodes that this node knew when it last ran.
	Peers int
}

// probeTimeout limits each DNS query and connection, so that a firewall that drops packets does not stall the command.
const probeTimeout = 3 * time.Second

type examination struct {
	Machine
	cfg      config.Config
	check    string
	findings []Finding
}

// Examine runs all checks.
func Examine(ctx context.Context, cfg config.Config, m Machine) []Finding {
	if m.Encrypted == nil {
		m.Encrypted = diskcrypt.Detect
	}
	e := &examination{Machine: m, cfg: cfg}
	for _, c := range []struct {
		name string
		run  func(context.Context)
	}{
		{"dns", e.dns},
		{"ports", e.ports},
		{"certificate", e.certificates},
		{"clock", e.clock},
		{"buffers", e.buffers},
		{"encryption", e.diskEncryption},
		{"encryption", e.bucketEncryption},
		{"bucket", e.bucketUploads},
		{"ffmpeg", e.ffmpeg},
		{"effects", e.effects},
		{"sign-in", e.signIn},
		{"speech", e.speech},
		{"minutes", e.minutes},
	} {
		e.check = c.name
		c.run(ctx)
	}
	return e.findings
}

func (e *examination) report(s Status, fix, format string, args ...any) {
	e.findings = append(e.findings, Finding{Check: e.check, Status: s, Text: fmt.Sprintf(format, args...), Fix: fix})
}
