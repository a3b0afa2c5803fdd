package loadtest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"maille/bench/load/access"
	"maille/bench/load/wan"
)

// This file prepares a scenario's lines and probes.

// maxProbes is low, because each is a browser.
const maxProbes = 16

// Probe is a real Chromium in the first room.
type Probe struct {
	Region string `yaml:"region"`
	Line   string `yaml:"line"` // empty for none
}

func (s *Scenario) lineNamed(name string) (line access.Line, ok bool) {
	if i := slices.IndexFunc(s.Lines, func(l access.Line) bool { return l.Name == name }); i >= 0 {
		return s.Lines[i], true
	}
	return access.Line{Name: access.Direct}, cmp.Or(name, access.Direct) == access.Direct
}

func (s *Scenario) checkClients() error {
	if err := access.Check(s.Lines); err != nil {
		return fmt.Errorf("lines: %w", err)
	}
	if len(s.Probes) > maxProbes {
		return fmt.Errorf("probes: %d exceed the limit of %d", len(s.Probes), maxProbes)
	}
	for _, p := range s.Probes {
		if !slices.ContainsFunc(s.Regions, func(r Region) bool { return r.Name == p.Region && r.People > 0 }) {
			return fmt.Errorf("probes: %q is not a region with participants", p.Region)
		}
		if _, ok := s.lineNamed(p.Line); !ok {
			return fmt.Errorf("probes: %q is not among the scenario's lines", p.Line)
		}
	}
	goals, _ := s.ParsedGoals() // Check reports that error
	for _, g := range goals {
		if _, ok := s.lineNamed(g.Line()); !ok {
			return fmt.Errorf("goals: %q is not among the scenario's lines", g.Line())
		}
	}
	return nil
}

// DropProbes removes the probes and their goals.
func (s *Scenario) DropProbes() {
	goals, _ := s.ParsedGoals() // Check has accepted them
	s.Probes, s.Goals = nil, nil
	for _, g := range goals {
		if !g.AboutProbes() {
			s.Goals = append(s.Goals, g.Text)
		}
	}
}

func (s *Scenario) probesIn(region string) (lines []access.Line) {
	for _, p := range s.Probes {
		if line, _ := s.lineNamed(p.Line); p.Region == region {
			lines = append(lines, line)
		}
	}
	return lines
}

// wanDelay returns the longest one-way delay that the scenario gives a path between regions.
func (s *Scenario) wanDelay() (longest time.Duration) {
	profile, _ := wan.ProfileNamed(s.WAN) // Check has accepted it
	for from := range s.Regions {
		for to := range from {
			path := profile.Path(from, to)
			longest = max(longest, path.Delay+path.Jitter)
		}
	}
	for _, f := range s.Faults {
		longest = max(longest, f.Action.Delay)
	}
	return longest
}

const (
	turnPort                  = 443
	turnCertFile, turnKeyFile = "turn.crt", "turn.key"
)

// prepareTURN writes one self-signed certificate for all nodes, if a line needs TURN over TLS.
func (m *mesh) prepareTURN(s *Scenario) error {
	if !slices.ContainsFunc(s.Lines, func(l access.Line) bool { return l.Transport == access.TLS }) {
		return nil
	}
	template := &x509.Certificate{
		DNSNames: []string{access.OwnTURNDomain}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(1, 0, 0),
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	m.turnCertificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	return errors.Join(certErr, keyErr, os.WriteFile(filepath.Join(m.dir, turnCertFile), m.turnCertificate, 0o600),
		os.WriteFile(filepath.Join(m.dir, turnKeyFile), keyPEM, 0o600))
}
