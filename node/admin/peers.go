package admin

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/identity"
	"maille/mesh/rpc"
	"maille/mesh/view"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

// peerTimeout limits a call to another node's admin service, so that one stalled node does not block a status request.
const peerTimeout = 2 * time.Second

// others returns the other nodes of the cluster.
func (s *Service) others() (running, stopped []string) {
	v := s.mesh.Members()
	for _, m := range v.Nodes {
		if m.Name != s.self && m.State != view.Left && s.mesh.Verified(m.Name) {
			running = append(running, m.Name)
		}
	}
	for _, server := range s.mesh.Raft().Servers() {
		if _, seen := v.Node(server.Name); !seen {
			stopped = append(stopped, server.Name)
		}
	}
	return running, stopped
}

// askAll queries nodes concurrently, authenticating with this node's certificate. It calls take with each response, one
// at a time. A panic counts as that node's failure.
func askAll[R any](ctx context.Context, s *Service, nodes []string, ask func(context.Context, meshrpc.AdminClient, string) (R, error), take func(node string, answer R, err error)) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // held while take runs
	for _, node := range nodes {
		var answer R
		finish := func(err error) {
			mu.Lock()
			defer mu.Unlock()
			take(node, answer, err)
		}
		s.cfg.Faults.Unit(fault.APICall, finish, "peer", node).Go(&wg, func() {
			cc, err := s.mesh.Conn(node)
			if err == nil {
				answer, err = ask(ctx, meshrpc.NewAdminClient(cc), node)
			}
			finish(err)
		})
	}
	wg.Wait()
}

const notRunning = "is not running"

// missingReason explains why a node did not answer a query about keys or certificates. It is empty if the node did.
func missingReason(err error) string {
	switch status.Code(err) {
	case codes.OK:
		return ""
	case codes.Unimplemented:
		return "runs a version that does not support these commands"
	}
	return "does not answer"
}

// isRemote reports whether a command targets a node other than this one.
func (s *Service) isRemote(node string) bool { return node != "" && node != s.self }

// forward runs a command on another node, with this node's operator certificate.
func forward[R any](ctx context.Context, s *Service, node string, call func(context.Context, meshrpc.AdminClient) (*R, error)) (*R, error) {
	addr, err := s.mesh.ClusterAddr(node)
	if err != nil {
		return nil, status.Errorf(codes.NotFound, "no node named %q", node)
	}
	id, err := s.operator(node)
	if err != nil {
		return nil, err
	}
	pool := &rpc.Pool{Net: s.cfg.Net, Identity: id}
	defer pool.Close()
	cc, err := pool.Conn(node, addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return call(ctx, meshrpc.NewAdminClient(cc))
}

// operator returns the operator certificate for a command to the given node.
func (s *Service) operator(node string) (*identity.Identity, error) {
	if s.cfg.Operator != nil {
		return s.cfg.Operator, nil
	}
	dir := s.cfg.Config.CertsDir
	id, err := identity.LoadOperator(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, status.Errorf(codes.PermissionDenied, "%s accepts commands only from its own machine and from operators; run this on %s, or give %s an operator certificate:  maille cert operator --ca ca --dir DIR  and copy the files to %s",
			node, node, s.self, dir)
	}
	if err != nil {
		return nil, status.Errorf(codes.FailedPrecondition, "the operator certificate of %s: %v; create a new one with:  maille cert operator", s.self, err)
	}
	return id, nil
}
