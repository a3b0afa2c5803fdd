package config

import (
	"fmt"
	"maps"
	"path/filepath"
)

// generatedOrigin is the origin of the settings that AsStandalone fills in.
const generatedOrigin = "chosen automatically"

// Generated holds the values that a standalone node chooses for itself. Package node/standalone provides them.
type Generated struct {
	Name, Cluster, Region string
	Advertise             string
	AdvertiseExtra        []string
	GossipKey             []byte
	// Grown is set once another node has joined. The node then never bootstraps a cluster again.
	Grown bool
}

// MeshSettings reports whether c has a setting that only a node of a manually created mesh needs. Such a node never
// creates its own identity.
func (c Config) MeshSettings() bool {
	return len(c.Seeds) > 0 || len(c.GossipKeys) > 0 || c.BootstrapExpect != 0 || c.CertsDir != Default().CertsDir
}

// IdentityDir returns the directory in which a standalone node keeps its certificates and keys.
func (c Config) IdentityDir() string { return filepath.Join(c.DataDir, "identity") }

// AsStandalone returns c for a node whose identity is in IdentityDir. Settings that c leaves empty are taken from g.
func (c Config) AsStandalone(g Generated) Config {
	origin := map[string]string{}
	maps.Copy(origin, c.origin)
	c.origin = origin
	fill := func(key string, setting *string, unset, value string) {
		if *setting == unset {
			*setting, origin[key] = value, generatedOrigin
		}
	}
	fill("name", &c.Name, "", g.Name)
	fill("cluster", &c.Cluster, Default().Cluster, g.Cluster)
	fill("region", &c.Region, "", g.Region)
	fill("advertise", &c.Advertise, "", g.Advertise)
	if len(c.AdvertiseExtra) == 0 && len(g.AdvertiseExtra) > 0 {
		c.AdvertiseExtra, origin["advertise_extra"] = g.AdvertiseExtra, generatedOrigin
	}
	c.CertsDir, origin["certs_dir"] = c.IdentityDir(), generatedOrigin
	if len(c.GossipKeys) == 0 {
		c.GossipKeys = Keyring{g.GossipKey}
	}
	c.BootstrapExpect = 1
	if g.Grown || len(c.Seeds) > 0 {
		c.BootstrapExpect = 0
	}
	return c
}

// Standalone reports whether the node uses an identity that it created itself. It stays true after other nodes join.
func (c Config) Standalone() bool { return c.origin["certs_dir"] == generatedOrigin }

// advertiseWarning returns a warning if the node chose an address that clients on the internet cannot reach. An
// operator who sets bind or advertise_extra has chosen the network.
func (c Config) advertiseWarning() string {
	chosen := len(c.AdvertiseExtra) > 0 && c.origin["advertise_extra"] != generatedOrigin
	if chosen || c.origin["advertise"] != generatedOrigin || c.Advertise == c.Bind || !private(c.Advertise) {
		return ""
	}
	return fmt.Sprintf("advertise is not set, so clients are told to send media to %s, a private address. Clients outside this network will get no audio or video; set advertise to this machine's public address", c.Advertise)
}
