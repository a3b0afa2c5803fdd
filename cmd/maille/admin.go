package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/proto/meshrpc"
)

// defaultAdmin is the default address of a node's admin port.
const (
	defaultAdmin     = "127.0.0.1:6789"
	defaultAdminPort = 6789
)

// adminTimeout is the timeout for one call to a node.
const adminTimeout = 10 * time.Second

// maxAdminResponse limits a node's response, in bytes. A status exceeds gRPC's default of 4 MiB at about 30,000 rooms.
const maxAdminResponse = 64 << 20

// adminFlags are the flags of commands that call a node's admin port.
type adminFlags struct {
	addr   string
	asJSON bool
}

func (a *adminFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.addr, "admin", defaultAdmin, "admin address of any running node")
	cmd.Flags().BoolVar(&a.asJSON, "json", false, "print JSON")
}

// call runs f with a client for the admin port. Any error that it returns suggests what the operator can do next.
func (a *adminFlags) call(ctx context.Context, f func(context.Context, meshrpc.AdminClient) error) error {
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithAuthority(adminHost), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAdminResponse)),
	}
	if !a.asJSON {
		options = append(options, grpc.WithUnaryInterceptor(escapeResponses))
	}
	conn, err := grpc.NewClient("passthrough:///"+a.addr, options...)
	if err != nil {
		return fmt.Errorf("admin address %q: %w", a.addr, err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if token := adminToken(ctx, a.addr); token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	err = f(ctx, meshrpc.NewAdminClient(conn))
	message := escape(status.Convert(err).Message())
	switch status.Code(err) {
	case codes.OK:
		return nil
	case codes.Unavailable, codes.DeadlineExceeded:
		if status.Code(err) == codes.Unavailable && conn.GetState() == connectivity.Ready {
			break // the node's own answer, for example without a quorum
		}
		return fmt.Errorf("no node is responding on %s; is one running on this machine? Start one with `maille dev`, or specify a node's admin port with --admin HOST:PORT", a.addr)
	case codes.NotFound:
		return fmt.Errorf("%s; `maille status` lists the nodes and rooms", message)
	case codes.Unimplemented:
		return fmt.Errorf("a node runs an older version that does not support this command; upgrade it first (`maille status --json` lists the versions)")
	}
	return errors.New(message)
}

// adminCommand sets up cmd to call a node and print the response, as JSON if --json is set.
func adminCommand[Response proto.Message](
	cmd *cobra.Command,
	request func(ctx context.Context, c meshrpc.AdminClient, args []string) (Response, error),
	print func(w io.Writer, args []string, res Response) error,
) *cobra.Command {
	var a adminFlags
	a.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.call(cmd.Context(), func(ctx context.Context, c meshrpc.AdminClient) error {
			res, err := request(ctx, c, args)
			switch {
			case err != nil:
				return err
			case a.asJSON:
				return printJSON(cmd.OutOrStdout(), res)
			}
			return print(cmd.OutOrStdout(), args, res)
		})
	}
	return cmd
}

func printJSON(w io.Writer, m proto.Message) error {
	b, err := protojson.MarshalOptions{Multiline: true, Indent: "  ", UseProtoNames: true, EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, escapeJSON(string(b)))
	return err
}
