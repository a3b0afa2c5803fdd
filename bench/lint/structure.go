package lint

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

func isProductionGo(f Source) bool {
	return path.Ext(f.Path) == ".go" && !strings.HasSuffix(f.Path, "_test.go") && !f.Generated()
}

// clusterRules lists what features must leave to package cluster and package store. CONTRIBUTING.md explains the
// exceptions.
var clusterRules = []struct {
	code   string
	except []string
	advice string
}{
	{`"maille/proto/meshrpc"`, []string{"node/agent", "node/whip"}, "call other nodes with a cluster.Method"},
	{".OpenChannel(", []string{"node/agent", "node/webhook"}, "share state through a store.Table"},
	{".Succession(", []string{"node/egress"}, takeoverAdvice},
	{".Turn(", nil, takeoverAdvice},
}

const takeoverAdvice = "take over work with a store.Lease, Cluster.Inherits or Cluster.Designated"

// ClusterAccess reports the features that break one of the clusterRules.
func ClusterAccess(files []Source) (out []string) {
	for _, f := range files {
		dir := path.Dir(f.Path)
		if !isProductionGo(f) || !matchAny(featurePackages, Module+"/"+dir) {
			continue
		}
		for _, r := range clusterRules {
			if strings.Contains(f.Text, r.code) && !slices.Contains(r.except, dir) {
				out = append(out, fmt.Sprintf("%s: contains %s; %s", f.Path, r.code, r.advice))
			}
		}
	}
	return out
}
