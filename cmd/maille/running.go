package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"maille/mesh/identity"
	"maille/node/admin"
	"maille/node/config"
)

// defaultCADir is where commands look for the CA first.
const defaultCADir = "ca"

// runningConfig returns the effective configuration of the node whose admin port is at addr, whatever file, variables and
// flags it came from. Its seeds include the nodes that are running.
func runningConfig(ctx context.Context, addr string) (config.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	res, err := adminGet(ctx, addr, admin.SettingsPath, adminToken(ctx, addr))
	if err != nil {
		return config.Config{}, fmt.Errorf("no node is responding on %s", addr)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxAdminResponse))
	switch {
	case res.StatusCode == http.StatusForbidden:
		return config.Config{}, errors.New(escape(strings.TrimSpace(string(b))))
	case err != nil || res.StatusCode != http.StatusOK:
		return config.Config{}, fmt.Errorf("the node on %s did not return its settings; it may run an older version", addr)
	}
	cfg, err := config.Parse("the settings of the node on "+addr, b)
	if err != nil {
		return cfg, fmt.Errorf("the node runs a different version of maille; restart it: %w", err)
	}
	return cfg, nil
}

// findCA returns dir, unless that is the default and holds no CA while the node on this machine still has its own.
func findCA(dir string, node config.Config) string {
	if dir == defaultCADir && !identity.HasCAKey(dir) && node.CertsDir != "" && identity.HasCAKey(node.CertsDir) {
		return node.CertsDir
	}
	return dir
}
