package admin

import (
	"context"
	"fmt"
	"path"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/rpc"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
	"maille/relay/fault"
)

// This file is the path that every admin call takes, whether it arrives as gRPC, from the console or as plain HTTP: it
// is authorized, runs as its own unit, and is written to the audit log.

// queries are the methods that neither change state nor return a secret. They reach the audit log only when refused.
var queries = []string{"Status", "RoomShow", "Explain", "Keys", "Usage", "CutoverStatus", "Trends"}

// public are the methods that need no credential.
var public = []string{"Status", "Trends"}

// call runs fn for the caller in ctx. req is used only for the audit log, and may be nil.
func (s *Service) call(ctx context.Context, method string, req any, fn func() (any, error)) (res any, err error) {
	who := callerFrom(ctx)
	if who.refusal != nil && !slices.Contains(public, method) {
		err = who.refusal
	} else if panicked := s.cfg.Faults.Unit(fault.APICall, nil, "method", method).Do(func() { res, err = fn() }); panicked != nil {
		res, err = nil, status.Error(codes.Internal, panicked.Error())
	}
	if report, ok := res.(*adminpb.StatusResponse); ok && report != nil && who.refusal != nil {
		restrict(report)
	}
	if status.Code(err) == codes.PermissionDenied || !slices.Contains(queries, method) {
		s.cfg.Audit(action(who, method, req, res, err))
	}
	return res, err
}

// restrict removes what a caller without a credential must not learn. In many applications a room's name is enough to
// ask for entry, and the hash of a setting would let its reader test guesses of a secret offline.
func restrict(report *adminpb.StatusResponse) {
	report.Restricted, report.Rooms = true, nil
	if report.Cutover != nil {
		report.Cutover.Rule.Rooms = nil
	}
	for _, n := range report.Nodes {
		n.Settings = nil
	}
}

// newLocalServer returns the gRPC server of the admin port.
func (s *Service) newLocalServer() *grpc.Server {
	return grpc.NewServer(
		grpc.UnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			return s.call(ctx, path.Base(info.FullMethod), req, func() (any, error) { return next(ctx, req) })
		}),
		grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
			_, err := s.call(stream.Context(), path.Base(info.FullMethod), nil, func() (any, error) { return nil, next(srv, stream) })
			return err
		}),
	)
}

// clusterService describes the admin service for the cluster port. That port's own interceptor, which applies Allow,
// runs inside call, so that its refusals reach the audit log.
func (s *Service) clusterService() *grpc.ServiceDesc {
	desc := meshrpc.Admin_ServiceDesc
	desc.Methods = slices.Clone(desc.Methods)
	for i, m := range desc.Methods {
		desc.Methods[i].Handler = func(srv any, ctx context.Context, decode func(any) error, port grpc.UnaryServerInterceptor) (any, error) {
			if peer, ok := rpc.PeerIdentity(ctx); ok {
				ctx = context.WithValue(ctx, callerKey{}, caller{name: fmt.Sprintf("%v %s", peer.Role, peer.Name)})
			}
			return m.Handler(srv, ctx, decode, func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
				return s.call(ctx, m.MethodName, req, func() (any, error) { return port(ctx, req, info, next) })
			})
		}
	}
	return &desc
}

// consoleCalls implements console.Admin.
type consoleCalls struct{ s *Service }

func (c consoleCalls) Status(ctx context.Context, req *adminpb.StatusRequest) (*adminpb.StatusResponse, error) {
	return callMethod(ctx, c.s, "Status", c.s.Status, req)
}

func (c consoleCalls) Trends(ctx context.Context, req *adminpb.TrendsRequest) (*adminpb.Trends, error) {
	report := func(ctx context.Context, _ *adminpb.TrendsRequest) (*adminpb.Trends, error) {
		return c.s.cfg.Trends(ctx), nil
	}
	return callMethod(ctx, c.s, "Trends", report, req)
}

func (c consoleCalls) RoomShow(ctx context.Context, req *adminpb.RoomShowRequest) (*adminpb.RoomShowResponse, error) {
	return callMethod(ctx, c.s, "RoomShow", c.s.RoomShow, req)
}

func (c consoleCalls) Explain(ctx context.Context, req *adminpb.ExplainRequest) (*adminpb.ExplainResponse, error) {
	return callMethod(ctx, c.s, "Explain", c.s.Explain, req)
}

func (c consoleCalls) Drain(ctx context.Context, req *adminpb.DrainRequest) (*adminpb.DrainResponse, error) {
	return callMethod(ctx, c.s, "Drain", c.s.Drain, req)
}

func (c consoleCalls) ListSessions(ctx context.Context, req *sessionspb.ListRequest) (*sessionspb.ListResponse, error) {
	return callMethod(ctx, c.s, "ListSessions", c.s.ListSessions, req)
}

func (c consoleCalls) ShowSession(ctx context.Context, req *sessionspb.ShowRequest) (*sessionspb.ShowResponse, error) {
	return callMethod(ctx, c.s, "ShowSession", c.s.ShowSession, req)
}

func (c consoleCalls) ListNetworks(ctx context.Context, req *sessionspb.NetworksRequest) (*sessionspb.NetworksResponse, error) {
	return callMethod(ctx, c.s, "ListNetworks", c.s.ListNetworks, req)
}

func (c consoleCalls) Search(ctx context.Context, req *adminpb.SearchRequest) (*adminpb.SearchResponse, error) {
	return callMethod(ctx, c.s, "Search", c.s.Search, req)
}

func (c consoleCalls) ShowUser(ctx context.Context, req *adminpb.UserRequest) (*adminpb.UserReport, error) {
	return callMethod(ctx, c.s, "ShowUser", c.s.ShowUser, req)
}

func (c consoleCalls) Usage(ctx context.Context, req *adminpb.UsageRequest) (*adminpb.UsageResponse, error) {
	return callMethod(ctx, c.s, "Usage", c.s.Usage, req)
}

func callMethod[Q, R any](ctx context.Context, s *Service, name string, method func(context.Context, Q) (*R, error), req Q) (*R, error) {
	res, err := s.call(ctx, name, req, func() (any, error) { return method(ctx, req) })
	typed, _ := res.(*R)
	return typed, err
}
