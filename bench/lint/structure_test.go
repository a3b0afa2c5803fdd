package lint

import (
	"testing"
)

func TestClusterAccess(t *testing.T) {
	report(t, ClusterAccess(tree(t)), nil)
	const code = "c.Succession(nodes)"
	expect(t, ClusterAccess([]Source{{"node/sip/x.go", code}, {"node/egress/x.go", code}}), "node/sip/x.go")
	const first = "c.Turn(c.Nodes()) == 0"
	expect(t, ClusterAccess([]Source{{"node/egress/x.go", first}, {"node/store/x.go", first}}), "node/egress/x.go")
}
