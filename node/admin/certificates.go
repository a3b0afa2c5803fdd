package admin

import (
	"context"
	"errors"
	"slices"
	"strings"

	"maille/mesh/identity"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// Certificates either collects certificate signing requests for the operator, who holds the CA key, or delivers the
// signed certificates to the nodes.
func (s *Service) Certificates(ctx context.Context, req *adminpb.CertificatesRequest) (*adminpb.CertificatesResponse, error) {
	out := &adminpb.CertificatesResponse{}
	issuedTo := func(node string) []*adminpb.Issued {
		return slices.DeleteFunc(slices.Clone(req.Issued), func(i *adminpb.Issued) bool { return i.Node != node })
	}
	wantRequests := len(req.Issued) == 0
	if wantRequests || len(issuedTo(s.self)) > 0 {
		out.Nodes = append(out.Nodes, s.renew(issuedTo(s.self)))
	}
	if req.LocalOnly {
		return out, nil
	}
	running, stopped := s.others()
	if !wantRequests {
		running = slices.DeleteFunc(running, func(node string) bool { return len(issuedTo(node)) == 0 })
		stopped = nil
	}
	askAll(ctx, s, running, func(ctx context.Context, c meshrpc.AdminClient, node string) (*adminpb.CertificatesResponse, error) {
		return c.Certificates(ctx, &adminpb.CertificatesRequest{LocalOnly: true, Issued: issuedTo(node)})
	}, func(node string, res *adminpb.CertificatesResponse, err error) {
		r := &adminpb.Renewal{Error: missingReason(err)}
		if len(res.GetNodes()) == 1 {
			r = res.Nodes[0]
		}
		r.Node = node
		out.Nodes = append(out.Nodes, r)
	})
	for _, node := range stopped {
		out.Nodes = append(out.Nodes, &adminpb.Renewal{Node: node, Error: notRunning})
	}
	slices.SortFunc(out.Nodes, func(a, b *adminpb.Renewal) int { return strings.Compare(a.Node, b.Node) })
	return out, nil
}

var errNoRequest = errors.New("the certificate is for another request; run the command again, and only once at a time")

// renew installs the issued certificate or, if there is none, returns a new signing request.
func (s *Service) renew(issued []*adminpb.Issued) *adminpb.Renewal {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := &adminpb.Renewal{Node: s.self}
	var err error
	switch {
	case len(issued) == 0:
		var r *identity.Renewal
		if r, s.pendingKey, err = s.cfg.Identity.Renewal(); err == nil {
			out.Csr, out.Certificate, out.Proof = r.CSR, r.Certificate, r.Proof
		}
	case s.pendingKey == nil:
		err = errNoRequest
	default:
		if err = s.cfg.Identity.Use(s.pendingKey, issued[0].Certificate); err == nil {
			s.pendingKey = nil
			s.cfg.Log.Info("certificate renewed", "expires", s.cfg.Identity.Expires())
		}
	}
	if err != nil {
		out.Error = strings.TrimPrefix(err.Error(), "identity: ")
	}
	out.ExpiresMs = s.cfg.Identity.Expires().UnixMilli()
	return out
}
