package config

import (
	"strings"
	"testing"
)

// An operator who writes 0 wants to keep nothing, so it must not select the default as it does in a struct literal.
func TestHistoryLimits(t *testing.T) {
	for text, valid := range map[string]bool{
		"retention_days: 0": false, "retention_days: 366": false, "max_size_mb: 0": false, "max_size_mb: 63": false,
		"retention_days: 365": true, "max_size_mb: 64": true, "enabled: false": true,
	} {
		c, err := Parse("node.yaml", []byte("history:\n  "+text))
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Validate(); strings.Contains(err.Error(), "history.") == valid {
			t.Errorf("%s: %v", text, err)
		}
	}
	if err := new(Config).Validate(); strings.Contains(err.Error(), "history.") {
		t.Error(err)
	}
}
