package standalone

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"maille/mesh/filesystem"
	"maille/mesh/identity"
	"maille/node/config"
)

const (
	savedFile = "node.json"
	grownFile = "grown"
	// renewBefore is the remaining lifetime at which a certificate is renewed. It is well before the status warns.
	renewBefore = identity.DefaultTTL / 3
)

// savedIdentity is the content of savedFile.
type savedIdentity struct {
	Name      string `json:"name"`
	Cluster   string `json:"cluster"`
	Region    string `json:"region"`
	GossipKey []byte `json:"gossip_key"`
}

func readSaved(dir string) (s savedIdentity, err error) {
	file := filepath.Join(dir, savedFile)
	b, err := os.ReadFile(file)
	if err != nil {
		return s, err
	}
	if json.Unmarshal(b, &s) != nil || s.Name == "" || len(s.GossipKey) != gossipKeySize {
		return s, fmt.Errorf("%s is damaged", file)
	}
	return s, nil
}

// check returns an error if cfg changes a name that the Raft store or the CA contains.
func (s savedIdentity) check(cfg config.Config) error {
	const text = "%[1]s is %[2]q, but %[4]s was created with %[1]s %[3]q, which cannot be changed; set %[1]s: %[3]s, or use an empty data_dir to start a new cluster"
	switch {
	case cfg.Name != "" && cfg.Name != s.Name:
		return fmt.Errorf(text, "name", cfg.Name, s.Name, cfg.DataDir)
	case cfg.Cluster != config.Default().Cluster && cfg.Cluster != s.Cluster:
		return fmt.Errorf(text, "cluster", cfg.Cluster, s.Cluster, cfg.DataDir)
	}
	return nil
}

// Exists reports whether a node has created its own identity in cfg.DataDir.
func Exists(cfg config.Config) bool {
	_, err := os.Stat(filepath.Join(cfg.IdentityDir(), savedFile))
	return err == nil
}

func grown(cfg config.Config) bool { return exists(filepath.Join(cfg.IdentityDir(), grownFile)) }

// Prepare creates the identity of a standalone node if it has none, and otherwise renews its certificates if they are
// due. cfg must come from Complete.
func Prepare(cfg config.Config) (created bool, err error) {
	if !Exists(cfg) {
		return true, create(cfg)
	}
	_, err = renew(cfg, time.Now())
	return false, err
}

// create writes the identity to a temporary directory and renames it, so that a crash leaves all of it or nothing.
func create(cfg config.Config) error {
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(cfg.DataDir, "identity.new")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	ca, err := identity.NewCA(cfg.Cluster, 0)
	if err != nil {
		return err
	}
	saved, err := json.Marshal(savedIdentity{Name: cfg.Name, Cluster: cfg.Cluster, Region: cfg.Region, GossipKey: cfg.GossipKeys[0]})
	if err != nil {
		return err
	}
	if err := errors.Join(ca.SaveDir(tmp), issue(ca, cfg, tmp), writeDurably(tmp, savedFile, saved)); err != nil {
		return err
	}
	if err := os.Rename(tmp, cfg.IdentityDir()); err != nil {
		return err
	}
	return filesystem.SyncDir(cfg.DataDir)
}

// issue writes new node and operator certificates to dir.
func issue(ca *identity.CA, cfg config.Config, dir string) error {
	for _, spec := range []identity.CertSpec{{Name: cfg.Name, Region: cfg.Region}, {Name: "operator", Role: identity.Operator}} {
		id, err := ca.IssueSpec(spec)
		if err != nil {
			return err
		}
		if err := id.SaveDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// renew replaces the certificates if one expires soon or is unusable, or if the region has changed. It does nothing once
// the CA key has been exported. A running node picks up the new files by itself.
func renew(cfg config.Config, now time.Time) (renewed bool, err error) {
	dir := cfg.IdentityDir()
	if !identity.HasCAKey(dir) {
		return false, nil
	}
	node, nodeErr := identity.LoadRenewed(dir, cfg.RenewedCert())
	operator, operatorErr := identity.LoadOperator(dir)
	due := now.Add(renewBefore)
	if nodeErr == nil && operatorErr == nil && node.Self().Region == cfg.Region && node.Expires().After(due) && operator.Expires().After(due) {
		return false, nil
	}
	ca, err := identity.LoadCA(dir)
	if err != nil {
		return false, err
	}
	return true, issue(ca, cfg, dir)
}

// writeDurably writes a file, and flushes it and its directory to disk.
func writeDurably(dir, name string, content []byte) error {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close(), filesystem.SyncDir(dir))
}
