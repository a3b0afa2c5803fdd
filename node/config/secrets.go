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
	behindNAT := err == nil && a.IsGlobalUnicast() && !a.IsPrivate() || len(c.AdvertiseSTUN) > 0
	for _, s := range c.AdvertiseExtra {
		a, _ := netip.ParseAddr(s)
		behindNAT = behindNAT || a.Is4() && !private(s) && c.origin["advertise_extra"] != generatedOrigin
	}
	return !c.signalsOnlyOn(private) || !loopback(c.Bind) && behindNAT
}

// signalHosts returns the addresses on which the node accepts access tokens. An empty one means all addresses.
func (c Config) signalHosts() []string {
	switch {
	case len(c.SignalBind) == 0:
		return []string{c.Bind}
	case c.HTTPS.Domain != "":
		return append([]string{c.Bind}, c.SignalBind...)
	}
	return c.SignalBind
}

func (c Config) signalsOnlyOn(kind func(host string) bool) bool {
	return !slices.ContainsFunc(c.signalHosts(), func(host string) bool { return !kind(host) })
}

// allowsWeakKeys reports whether only a private network can reach the node. If media is public, a private signal_bind
// means that there is a public proxy in front of it.
func (c Config) allowsWeakKeys() bool {
	return c.signalsOnlyOn(private) && (private(c.Bind) || !c.public())
}

// apiKeys refuses weak secrets on a public address. The sample's secret is the only example that is long enough for
// auth.CheckKeys.
func (v *validation) apiKeys() {
	if len(v.c.APIKeys()) == 0 {
		v.missing("keys")
	}
	for _, key := range slices.Sorted(maps.Keys(v.c.Keys)) {
		switch err := auth.CheckKeys(map[string]string{key: v.c.Keys[key]}, v.c.Dev); {
		case err != nil && !v.c.allowsWeakKeys():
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
