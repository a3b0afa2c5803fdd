package https

import (
	"crypto/x509"
	"slices"

	"maille/mesh/view"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

func (s *Service) entryProblems() []*adminpb.Problem {
	if p := entryProblem(s.deps.Config, s.web.status().leaf, s.deps.Cluster.Members().Nodes); p != nil {
		return []*adminpb.Problem{p}
	}
	return nil
}

// entryProblem reports a mesh that apps can only reach through one node, or a shared name that also serves as this node's
// address. leaf is the certificate of https.domain, and may be nil.
func entryProblem(cfg config.Config, leaf *x509.Certificate, members []view.Node) *adminpb.Problem {
	name, nodesAt := canonical(cfg.HTTPS.Domain), make(map[string]int)
	running, anyShared := 0, false
	for _, n := range members {
		if n.State != view.Left {
			running++
			nodesAt[canonical(n.Signal)]++
			anyShared = anyShared || nodesAt[canonical(n.Signal)] > 1
		}
	}
	// Apps may use a name that the node does not know: that of a load balancer, or another one in the certificate.
	otherName := cfg.PublicURL != "" || len(cfg.TrustedProxies) > 0 || leaf != nil && !slices.Equal(leaf.DNSNames, []string{name})
	switch {
	case cfg.PublicURL == "" && nodesAt[canonical(cfg.SignalURL())] > 1 && canonical(cfg.Advertise) == name:
		return &adminpb.Problem{
			Urgent: true, Node: cfg.Name, Text: "advertises " + name + ", which other nodes share: its links and media can go to the wrong node",
			Next: "set advertise to its own public address, and restart it",
		}
	case running > 1 && !anyShared && !otherName:
		return &adminpb.Problem{
			Text: "single point of entry: no two nodes share a host name, so participants are disconnected if the node in their app's URL fails",
			Next: "set the same https.domain on several nodes and add their addresses to its DNS records; behind a load balancer, set public_url",
		}
	}
	return nil
}
