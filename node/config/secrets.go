package config

import (
	"maps"
	"net/netip"
	"slices"

	"maille/node/auth"
)

// exampleSecrets are the API secrets that are printed in the manual and in the sample file.
var exampleSecrets = []string{sampleSecret, auth.DevSecret, "the-secret-of-this-key", "SECRET"}

// WeakKeys returns the API keys whose secret is an example from the documentation, and the other keys whose secret is
// too short. The development key is not reported in development mode.
func (c Config) WeakKeys() (example, short []string) {
	for _, key := range slices.Sorted(maps.Keys(c.Keys)) {
		switch secret := c.Keys[key]; {
		case c.Dev && key == auth.DevKey && secret == auth.DevSecret:
		case slices.Contains(exampleSecrets, secret):
			example = append(example, key)
		case len(secret) < auth.MinSecretLen:
			short = append(short, key)
		}
	}
	return example, short
}

// public reports whether the node listens on a public or unspecified address, or is reached at a public address through
// a NAT.
func (c Config) public() bool {
	a, err := netip.ParseAddr(c.Advertise)
	return !private(c.Bind) || !loopback(c.Bind) && err == nil && a.IsGlobalUnicast() && !a.IsPrivate()
}

// apiKeys refuses weak secrets on a public address. The sample's secret is the only example that is long enough for
// auth.CheckKeys.
func (v *validation) apiKeys() {
	if len(v.c.APIKeys()) == 0 {
		v.missing("keys")
	}
	for _, key := range slices.Sorted(maps.Keys(v.c.Keys)) {
		switch err := auth.CheckKeys(map[string]string{key: v.c.Keys[key]}, v.c.Dev); {
		case err != nil && !private(v.c.Bind):
			v.invalid("keys", "cannot be used: %v", err)
		case v.c.Keys[key] == sampleSecret && v.c.public():
			v.sampleSecretUsed(key)
		}
	}
}

// sampleSecretUsed omits the setting's example, which is the very secret that it refuses.
func (v *validation) sampleSecretUsed(key string) {
	v.errs = append(v.errs, &Error{
		Origin: v.c.origin["keys"],
		Text:   "keys contains the sample file's secret, so anyone can sign tokens with " + key + "; generate a secret with:  openssl rand -hex 32",
	})
}
