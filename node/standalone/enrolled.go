package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"maille/mesh/filesystem"
	"maille/mesh/identity"
	"maille/node/config"
)

// enrolledKey returns the file with the private key of an enrolled node. It is next to the Raft store, because the key
// determines the name under which that store is a member.
func enrolledKey(cfg config.Config) string { return filepath.Join(cfg.DataDir, "node.key") }

// completeEnrolled fills in the settings that differ between the machines that share an enrolment credential. Until
// LoadIdentity has created the node's key, the name lacks its suffix.
func (m machine) completeEnrolled(ctx context.Context, cfg config.Config) (config.Config, error) {
	credential, err := identity.DescribeCredential(cfg.CertsDir)
	if err != nil {
		return cfg, fmt.Errorf("cannot use the enrolment credential: %w\ncheck this machine's clock and the file's permissions, or create a new credential with:  maille cert credential", err)
	}
	if cfg.Region = cmp.Or(cfg.Region, credential.Region); cfg.Region != credential.Region {
		return cfg, fmt.Errorf("region is %q, but the enrolment credential in %s is for region %s; remove the setting, or use that region's credential",
			cfg.Region, cfg.CertsDir, credential.Region)
	}
	cfg.Name = cmp.Or(cfg.Name, cfg.Region)
	if name, err := identity.EnrolledName(enrolledKey(cfg), cfg.Name); err == nil {
		cfg.Name = name
	} else if !errors.Is(err, fs.ErrNotExist) {
		return cfg, fmt.Errorf("cannot read this node's key: %w; run this as the node's user, or use an empty data_dir to enrol as a new node", err)
	}
	if cfg.Advertise == "" {
		cfg.Advertise = m.advertise(ctx, config.Config{Bind: cfg.Bind}) // never https.domain, which names all the machines
	}
	return cfg, nil
}

// LoadIdentity returns the certificate and key of any node, and cfg with the node's final name. A machine with an
// enrolment credential enrols on the first call. cfg must come from Complete.
func LoadIdentity(cfg config.Config) (*identity.Identity, config.Config, error) {
	if !identity.UsesCredential(cfg.CertsDir) {
		id, err := identity.LoadRenewed(cfg.CertsDir, cfg.RenewedCert())
		return id, cfg, err
	}
	id, err := identity.Enrol(cfg.CertsDir, enrolledKey(cfg), cfg.Name)
	if err != nil {
		return nil, cfg, err
	}
	cfg.Name = id.Name()
	return id, cfg, filesystem.SyncDir(cfg.DataDir)
}
