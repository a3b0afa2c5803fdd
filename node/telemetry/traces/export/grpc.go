package export

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"maille/node/telemetry/traces"
)

// RPCs between nodes carry the trace in their metadata (W3C Trace Context).
var w3c propagation.TraceContext

// carrier adapts gRPC metadata for the OpenTelemetry propagator.
type carrier metadata.MD

func (c carrier) Get(key string) string { return strings.Join(metadata.MD(c).Get(key), ",") }
func (c carrier) Set(key, value string) { metadata.MD(c).Set(key, value) }
func (c carrier) Keys() (out []string) {
	for k := range c {
		out = append(out, k)
	}
	return out
}

func inject(ctx context.Context) context.Context {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		return ctx
	}
	md, _ := metadata.FromOutgoingContext(ctx)
	md = md.Copy()
	w3c.Inject(ctx, carrier(md))
	return metadata.NewOutgoingContext(ctx, md)
}

func extract(ctx context.Context) context.Context {
	md, _ := metadata.FromIncomingContext(ctx)
	return w3c.Extract(ctx, carrier(md))
}

// DialOptions returns options that propagate the context's trace in RPCs to other nodes.
func DialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, o ...grpc.CallOption) error {
			return invoke(inject(ctx), method, req, reply, cc, o...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption) (grpc.ClientStream, error) {
			return open(inject(ctx), d, cc, method, o...)
		}),
	}
}

// ServerOptions returns options that continue the caller's trace in incoming RPCs. A stream can last as long as a
// meeting, so stream handlers create their own spans.
func (t *Tracer) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if ctx = extract(ctx); !trace.SpanContextFromContext(ctx).IsValid() {
				return handle(ctx, req)
			}
			ctx = t.Continue(ctx, strings.TrimPrefix(info.FullMethod, "/"))
			res, err := handle(ctx, req)
			traces.End(ctx, err)
			return res, err
		}),
		grpc.ChainStreamInterceptor(func(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			return handle(srv, &stream{s, extract(s.Context())})
		}),
	}
}

// stream is a server stream whose context carries the caller's trace.
type stream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *stream) Context() context.Context { return s.ctx }
