package cluster_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	"maille/relay/fault"
)

func TestPanicsFailOneInvocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := clustertest.New(t)
		net.Faults = fault.NewMonitor(slog.New(slog.DiscardHandler))
		a, b := net.Add("a"), net.Add("b")
		explodeOn := func(bad, s string) {
			if s == bad {
				panic(bad)
			}
		}
		const echo cluster.Method[*wrapperspb.StringValue, *wrapperspb.StringValue] = "echo"
		echo.Serve(b.Cluster, func(_ context.Context, _ cluster.Scope, v *wrapperspb.StringValue) (*wrapperspb.StringValue, error) {
			explodeOn("call", v.Value)
			return v, nil
		})
		var received []string
		cfg := cluster.ChannelConfig{
			Name:   "test",
			Encode: func(_, key string) []byte { explodeOn("encode", key); return []byte(key) },
			Receive: func(_ string, msg []byte) {
				explodeOn("receive", string(msg))
				received = append(received, string(msg))
			},
		}
		channel := a.Cluster.OpenChannel(cfg)
		b.Cluster.OpenChannel(cfg)
		a.Start()
		b.Start()
		time.Sleep(time.Second)

		if _, err := echo.Call(t.Context(), a.Cluster, "b", cluster.Scope{}, wrapperspb.String("call")); status.Code(err) != codes.Internal {
			t.Errorf("the call that panicked returned %v", err)
		}
		if _, err := echo.Call(t.Context(), a.Cluster, "b", cluster.Scope{}, wrapperspb.String("fine")); err != nil {
			t.Error(err)
		}
		for _, key := range []string{"encode", "receive", "fine"} {
			channel.Queue("b", key)
			time.Sleep(time.Second)
		}
		synctest.Wait()
		if n := net.Faults.Counts(); !slices.Equal(received, []string{"fine"}) || n["api_call"] != 1 || n["service"] != 2 {
			t.Errorf("received %q, panics %v", received, n)
		}
	})
}
