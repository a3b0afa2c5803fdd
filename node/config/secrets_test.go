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
