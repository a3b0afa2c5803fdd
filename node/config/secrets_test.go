package config

import (
	"slices"
	"testing"
)

func TestWeakSecrets(t *testing.T) {
	for _, tt := range []struct {
		bind, advertise, secret string
		starts                  bool
	}{
		{"192.0.2.10", "192.0.2.10", sampleSecret, false},
		{"", "10.1.0.11", sampleSecret, false},
		{"::", "10.1.0.11", sampleSecret, false},
		{"10.1.0.11", "192.0.2.10", sampleSecret, false},
		{"", "10.1.0.11", "secret", false},
		{"192.0.2.10", "192.0.2.10", "the-secret-of-this-key", false},
		{"10.1.0.11", "10.1.0.11", sampleSecret, true},
		{"127.0.0.1", "127.0.0.1", sampleSecret, true},
		{"192.0.2.10", "192.0.2.10", "secret1", false},
		{"10.1.0.11", "192.0.2.10", "secret1", true},
	} {
		c := valid()
		c.Bind, c.Advertise, c.Keys["APIweak"] = tt.bind, tt.advertise, tt.secret
		example, short := c.WeakKeys()
		if err := c.Validate(); (err == nil) != tt.starts || !slices.Equal(append(example, short...), []string{"APIweak"}) {
			t.Errorf("%+v: %v; weak keys %v and %v", tt, err, example, short)
		}
	}
}

func TestShortSecretWithSignalBind(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Config)
		refused bool
	}{
		"private network":      {func(*Config) {}, false},
		"one public address":   {func(c *Config) { c.SignalBind = append(c.SignalBind, "192.0.2.10") }, true},
		"wider than bind":      {func(c *Config) { c.Bind, c.SignalBind = "10.0.0.5", []string{"0.0.0.0"} }, true},
		"public media":         {func(c *Config) { c.Advertise = "192.0.2.10" }, true},
		"public extra address": {func(c *Config) { c.AdvertiseExtra = []string{"192.0.2.10"} }, true},
		"discovered address":   {func(c *Config) { c.AdvertiseSTUN = []string{"stun.example.org:3478"} }, true},
		"HTTPS on all of them": {func(c *Config) { c.HTTPS.Domain, c.HTTPS.Port = "meet.example.org", 8443 }, true},
		"dev beyond loopback":  {func(c *Config) { c.Dev, c.Bind = true, "127.0.0.1" }, true},
	} {
		cfg := valid()
		cfg.Keys, cfg.Advertise, cfg.SignalBind = map[string]string{"app": "short"}, "10.0.0.5", []string{"127.0.0.1", "10.0.0.5"}
		c.change(&cfg)
		if err := cfg.Validate(); (err != nil) != c.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
