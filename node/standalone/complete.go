package standalone

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"maille/mesh/identity"
	"maille/node/config"
	"maille/placement/consensus"
)

const (
	// DefaultRegion is the region of a node whose operator has not named one.
	DefaultRegion = "default"
	// fallbackName is used if the host name cannot be made into a node name.
	fallbackName = "node-1"
	// gossipKeySize selects AES-256.
	gossipKeySize = 32
)

// Complete returns the configuration with which a node runs. Call it after flags are applied and before Validate.
//
// If the node has created its own identity, or will do so, the missing settings are filled in and the result's
// Standalone method returns true. A node with an enrolment credential gets its name, region and address. Any other node
// only gets the region of its certificate, if it has none.
func Complete(ctx context.Context, cfg config.Config) (config.Config, error) {
	return thisMachine().complete(ctx, cfg)
}

func (m machine) complete(ctx context.Context, given config.Config) (config.Config, error) {
	if given.DataDir == "" || given.Standalone() {
		return given, nil
	}
	if identity.UsesCredential(given.CertsDir) {
		if !Exists(given) {
			return m.completeEnrolled(ctx, given)
		}
		if !identity.SameCA(given.IdentityDir(), given.CertsDir) {
			return given, OtherMeshError(given)
		}
	}
	cfg := given
	cfg.DataDir = m.dataDir(cfg.DataDir)
	saved, err := readSaved(cfg.IdentityDir())
	switch {
	case err == nil && filepath.Clean(cfg.CertsDir) != cfg.IdentityDir() && m.exists(filepath.Join(cfg.CertsDir, "node.crt")):
		return given, saved.checkEnrolled(given)
	case err == nil && (!cfg.MeshSettings() || saved.describes(cfg)):
		if err := saved.check(cfg); err != nil {
			return given, err
		}
	case cfg.MeshSettings() || m.exists(cfg.CertsDir):
		return withCertifiedRegion(given), nil
	case errors.Is(err, fs.ErrPermission):
		return given, fmt.Errorf("data_dir: %w; run this command with sudo, or set data_dir (--data-dir) to a directory of your own", err)
	case !errors.Is(err, fs.ErrNotExist):
		return given, fmt.Errorf("cannot read this node's identity: %w; restore %s from a backup", err, cfg.IdentityDir())
	case consensus.HasStore(cfg.DataDir):
		return given, nil // a member of a mesh that has lost its configuration
	default:
		saved = savedIdentity{Name: nodeName(m.hostName), Cluster: cfg.Cluster, Region: DefaultRegion, GossipKey: make([]byte, gossipKeySize)}
		_, _ = rand.Read(saved.GossipKey) // never fails
	}
	g := config.Generated{Name: saved.Name, Cluster: saved.Cluster, Region: saved.Region, GossipKey: saved.GossipKey, Grown: grown(cfg)}
	if cfg.Advertise == "" {
		g.Advertise = m.advertise(ctx, cfg)
		g.AdvertiseExtra = m.otherFamily(cfg.Bind)
	}
	return cfg.AsStandalone(g), nil
}

func withCertifiedRegion(cfg config.Config) config.Config {
	if cfg.Region != "" {
		return cfg
	}
	if id, err := identity.LoadRenewed(cfg.CertsDir, cfg.RenewedCert()); err == nil { // otherwise Validate asks for the setting
		cfg.Region = id.Self().Region
	}
	return cfg
}

// dataDir replaces the default data directory with one in the user's home if the user cannot create it. A directory
// that exists is never replaced, because it may hold the node's identity.
func (m machine) dataDir(dir string) string {
	if dir != config.Default().DataDir || m.root || m.stateHome == "" || m.exists(dir) {
		return dir
	}
	return filepath.Join(m.stateHome, "maille")
}

// describes reports whether a configuration with mesh settings is that of this node: the operator has added seeds after
// other nodes joined, or has spelled out certs_dir.
func (s savedIdentity) describes(cfg config.Config) bool {
	return filepath.Clean(cfg.CertsDir) == cfg.IdentityDir() ||
		cfg.CertsDir == config.Default().CertsDir && grown(cfg) && (cfg.Name == "" || cfg.Name == s.Name)
}

// checkEnrolled checks a node that was enrolled after it had created an identity. Its Raft store must not be taken into
// another mesh, where it would act as a second leader.
func (s savedIdentity) checkEnrolled(cfg config.Config) error {
	if !Exists(cfg) || !identity.HasCA(cfg.CertsDir) {
		return nil
	}
	if !identity.SameCA(cfg.IdentityDir(), cfg.CertsDir) {
		return OtherMeshError(cfg)
	}
	return s.check(cfg)
}

// OtherMeshError returns the error for a machine that is to join a mesh, but holds a cluster of its own.
func OtherMeshError(cfg config.Config) error {
	return fmt.Errorf("this machine has run as a cluster of its own, whose data in %s cannot be merged into another mesh; stop maille and move that data away:  mv %[1]s %[1]s.old",
		cfg.DataDir)
}

// nodeName derives a valid node name from the first label of a host name.
func nodeName(host string) string {
	label, _, _ := strings.Cut(strings.ToLower(host), ".")
	name := strings.Trim(strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, label), "-")
	if identity.ValidName(name) != nil {
		return fallbackName
	}
	return name
}
