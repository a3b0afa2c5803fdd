package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func keysCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Manage API keys, gossip keys and certificates without a restart",
		Long: `Change keys on all nodes without interrupting meetings. Changes made with these commands take
precedence over node.yaml. Each command except add can be run again if it was interrupted.`,
	}
	cmd.AddCommand(keysListCommand(), keysAddCommand(), keysWithdrawCommand(), keysRotateCommand())
	return cmd
}

const (
	// propagationTimeout limits the wait for a key to reach all nodes, which normally takes a second.
	propagationTimeout      = 15 * time.Second
	propagationPollInterval = 250 * time.Millisecond
)

func keysListCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:   "list",
		Short: "List the keys on each node, without their secrets",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*adminpb.KeysResponse, error) {
		return c.Keys(ctx, new(adminpb.KeysRequest))
	}, func(w io.Writer, _ []string, res *adminpb.KeysResponse) error { return printKeys(w, res) })
}

// knownKey is a key and the nodes that hold it.
type knownKey struct {
	*adminpb.Key
	nodes []string
	// conflicts lists the nodes whose node.yaml disagrees with this key.
	conflicts []string
}

// byKey groups the nodes' keys, returning one entry for each distinct combination of key, state and secret.
func byKey(nodes []*adminpb.NodeKeys) (out []knownKey) {
	for _, n := range nodes {
		for _, k := range n.Keys {
			i := slices.IndexFunc(out, func(o knownKey) bool {
				return o.Kind == k.Kind && o.Id == k.Id && o.State == k.State && o.Hash == k.Hash
			})
			if i < 0 {
				i = len(out)
				out = append(out, knownKey{Key: k})
			}
			out[i].nodes = append(out[i].nodes, n.Node)
			if k.Conflict != "" {
				out[i].Key = k
				out[i].conflicts = append(out[i].conflicts, n.Node)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b knownKey) int {
		return strings.Compare(a.Kind+a.Id, b.Kind+b.Id)
	})
	return out
}

func printKeys(w io.Writer, res *adminpb.KeysResponse) error {
	reachable := slices.DeleteFunc(slices.Clone(res.Nodes), func(n *adminpb.NodeKeys) bool { return n.Missing != "" })
	keys, header := byKey(reachable), "KIND KEY STATE CHANGED NODES"
	scoped := slices.ContainsFunc(keys, func(k knownKey) bool { return k.Scope != "" })
	if scoped {
		header += " SCOPE"
	}
	err := table(w, header, func(row func(...any)) {
		for _, k := range keys {
			nodes, since := strings.Join(k.nodes, ", "), "-"
			if len(k.nodes) == len(reachable) {
				nodes = fmt.Sprintf("all %d", len(reachable))
			}
			if k.SinceMs > 0 {
				since = time.UnixMilli(k.SinceMs).Format("2006-01-02 15:04")
			}
			cells := []any{k.Kind, k.Id, k.State, since, nodes}
			if scoped {
				cells = append(cells, cmp.Or(k.Scope, "-"))
			}
			row(cells...)
		}
	})
	for _, k := range keys {
		if k.Successor != "" {
			fmt.Fprintf(w, "%s replaces %s as the signing key for webhooks\n", k.Successor, k.Id)
		}
		if len(k.conflicts) > 0 {
			fmt.Fprintf(w, "%s %s on %s; the maille keys change takes precedence\n", k.Id, k.Conflict, strings.Join(k.conflicts, ", "))
		}
	}
	printMissing(w, res)
	return err
}

// printMissing lists the nodes that did not report their keys.
func printMissing(w io.Writer, res *adminpb.KeysResponse) {
	for _, n := range res.Nodes {
		if n.Missing != "" {
			fmt.Fprintf(w, "%s %s; it will receive the keys when it rejoins\n", n.Node, n.Missing)
		}
	}
}

// changeKey asks a node to change a key and waits until the change has reached all running nodes. It also returns each
// node's resulting keys.
func changeKey(ctx context.Context, a *adminFlags, req *adminpb.ChangeKeyRequest) (out *adminpb.ChangeKeyResponse, all *adminpb.KeysResponse, err error) {
	err = a.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) (err error) {
		out, err = c.ChangeKey(ctx, req)
		return err
	})
	for deadline := time.Now().Add(propagationTimeout); err == nil; {
		err = a.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) (err error) {
			all, err = c.Keys(ctx, new(adminpb.KeysRequest))
			return err
		})
		if err != nil || all.Agreed || time.Now().After(deadline) {
			break
		}
		select {
		case <-ctx.Done():
			return out, all, ctx.Err()
		case <-time.After(propagationPollInterval):
		}
	}
	return out, all, err
}

// keyCommand sets up cmd to change a key. report prints the result.
func keyCommand(cmd *cobra.Command, request func(args []string) *adminpb.ChangeKeyRequest, report func(w io.Writer, res *adminpb.ChangeKeyResponse)) *cobra.Command {
	var a adminFlags
	a.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		res, all, err := changeKey(cmd.Context(), &a, request(args))
		out := cmd.OutOrStdout()
		if res != nil && a.asJSON {
			if err := printJSON(out, res); err != nil {
				return err
			}
			out = io.Discard
		}
		if res != nil {
			report(out, res) // even after an error, because a secret is only returned once
			if res.Warning != "" {
				fmt.Fprintln(out, "warning:", res.Warning)
			}
		}
		if err != nil {
			return err
		}
		printMissing(out, all)
		if !all.Agreed {
			return fmt.Errorf("the change has not reached all nodes yet and will keep propagating; `maille keys list` shows which nodes are behind, and `maille status` shows why")
		}
		fmt.Fprintln(out, "the change has reached all running nodes")
		return nil
	}
	return cmd
}

func keysAddCommand() *cobra.Command {
	var replaces string
	cmd := keyCommand(&cobra.Command{
		Use:   "add [KEY]",
		Short: "Create an API key, or restore a withdrawn one",
		Long: `Create an API key with which an app can sign tokens, and print its secret. The secret is only shown
once. If KEY is the name of a withdrawn key, restore that key instead.

With --replaces, webhooks that are signed with the old key switch to KEY as soon as the app does.
KEY can then also be a key that already exists.`,
		Example: "  maille keys add\n  maille keys add --replaces APIq8mD2",
		Args:    cobra.MaximumNArgs(1),
	}, func(args []string) *adminpb.ChangeKeyRequest {
		return &adminpb.ChangeKeyRequest{Action: "add", Kind: "api", Id: first(args), Replaces: replaces}
	}, printAddedKey)
	cmd.Flags().StringVar(&replaces, "replaces", "", "the app's current API `key`, from which the new key takes over the signing of webhooks")
	return cmd
}

func printAddedKey(w io.Writer, res *adminpb.ChangeKeyResponse) {
	if res.Secret != "" {
		fmt.Fprintf(w, "API key  %s\nsecret   %s\n", res.Id, res.Secret)
	}
	if res.Restored {
		fmt.Fprintf(w, "%s is valid again, with its previous secret\n", res.Id)
	}
	if res.Scope != "" {
		fmt.Fprintf(w, "scope    %s\n", res.Scope)
	}
	if res.Replaces != "" {
		fmt.Fprintf(w, "%s replaces %s as the signing key for webhooks\n", res.Id, res.Replaces)
	}
	if res.Secret != "" {
		fmt.Fprintf(w, "\nConfigure your app with the key and the secret, and add them to keys in mesh.yaml, which is used to rebuild a lost mesh.\nOnce the app uses the new key, run:  maille keys withdraw %s\n", cmp.Or(res.Replaces, "OLDKEY"))
	}
}

func keysWithdrawCommand() *cobra.Command {
	var now bool
	cmd := keyCommand(&cobra.Command{
		Use:   "withdraw KEY",
		Short: "Revoke an API key for new joins; current participants stay connected",
		Long: `Revoke an API key, so that its tokens can no longer be used to join. Current participants can stay,
and reconnect, until their meeting ends. With --now they are disconnected immediately.`,
		Example: "  maille keys withdraw APIq8mD2",
		Args:    oneArg("an API key (see `maille keys list`)"),
	}, func(args []string) *adminpb.ChangeKeyRequest {
		return &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "api", Id: args[0], Now: now}
	}, func(w io.Writer, res *adminpb.ChangeKeyResponse) {
		if now {
			fmt.Fprintf(w, "%s is withdrawn, and the participants who joined with it were disconnected\n", res.Id)
		} else {
			fmt.Fprintf(w, "%s is withdrawn; current participants can stay until their meeting ends. To disconnect them:  maille keys withdraw %s --now\nTo undo this:  maille keys add %s\n", res.Id, res.Id, res.Id)
		}
		if res.Successor != "" {
			fmt.Fprintf(w, "Webhooks that were signed with %s are now signed with %s. To use another key:  maille keys add KEY --replaces %s\n", res.Id, res.Successor, res.Id)
		}
	})
	cmd.Flags().BoolVar(&now, "now", false, "also disconnect current participants")
	return cmd
}

func keysRotateCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "rotate", Short: "Rotate the keys that are used between nodes"}
	cmd.AddCommand(rotateCertificatesCommand(), keyCommand(&cobra.Command{
		Use:   "gossip",
		Short: "Rotate the gossip key, and the key that signs current participants' tokens",
		Args:  cobra.NoArgs,
	}, func([]string) *adminpb.ChangeKeyRequest {
		return &adminpb.ChangeKeyRequest{Action: "rotate", Kind: "gossip"}
	}, func(w io.Writer, res *adminpb.ChangeKeyResponse) {
		fmt.Fprintf(w, "gossip now uses the new key %s\n", res.Id)
	}))
	return cmd
}
