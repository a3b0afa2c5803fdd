package lint

import (
	"strings"
	"testing"
)

func TestLargeTypes(t *testing.T) {
	report(t, LargeTypes(tree(t)), nil)
	const method = "func (r *Room) f() {}\n"
	full := strings.Repeat(method, maxMethods)
	expect(t, LargeTypes([]Source{{"a/x.go", full}, {"a/y.go", method}, {"b/x.go", full}}), "a.Room: over 80")
}

func TestClusterAccess(t *testing.T) {
	report(t, ClusterAccess(tree(t)), nil)
	const code = "c.Succession(nodes)"
	expect(t, ClusterAccess([]Source{{"node/sip/x.go", code}, {"node/egress/x.go", code}}), "node/sip/x.go")
}
