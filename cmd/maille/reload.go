package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"maille/node"
	"maille/node/admin"
	"maille/node/config"
)

func reloadCommand() *cobra.Command {
	var a adminFlags
	var file string
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Apply the edited configuration file of the node on this machine",
		Long: `Make the node read its configuration again, as SIGHUP does, and print the outcome. API keys, scopes,
webhooks, the limit section, region_cidrs, trusted_proxies and the log level are among the settings
that apply without a restart. An invalid file changes nothing.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file != "" {
				s, _ := readSettings(file, nil) // the node reports the errors, and shows them in its status
				a.addr = cmp.Or(s.Admin, a.addr)
			}
			changes, err := requestReload(cmd.Context(), a.addr)
			if err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			if a.asJSON {
				return json.NewEncoder(out).Encode(changes)
			}
			fmt.Fprintln(out, "applied:", cmp.Or(escape(strings.Join(changes.Applied, ", ")), "no changes"))
			if len(changes.NeedsRestart) > 0 {
				fmt.Fprintln(out, "needs a restart:", escape(strings.Join(changes.NeedsRestart, ", ")))
			}
			return nil
		},
	}
	a.register(cmd)
	cmd.Flags().StringVarP(&file, "config", "c", "", "take the admin address from this configuration file")
	cmd.MarkFlagsMutuallyExclusive("admin", "config")
	return cmd
}

func requestReload(ctx context.Context, addr string) (changes config.Changes, err error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	res, err := adminRequest(ctx, http.MethodPost, addr, admin.ReloadPath, adminToken(ctx, addr))
	if err != nil {
		return changes, fmt.Errorf("no node is responding on %s; specify its admin port with --admin HOST:PORT", addr)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxAdminResponse))
	switch {
	case err != nil:
		return changes, err
	case res.StatusCode != http.StatusOK:
		return changes, fmt.Errorf("%s\nnothing was changed", strings.TrimSpace(string(b)))
	}
	err = json.Unmarshal(b, &changes)
	return changes, err
}

// configLoader returns node.Options.LoadConfig for a node that was started from file and flags. It returns nil for a
// pipe, which would be empty the second time.
func configLoader(running config.Config, file string, flags *pflag.FlagSet) func(context.Context) (config.Config, error) {
	if info, err := os.Stat(cmp.Or(file, os.Getenv(config.FileEnv))); err == nil && !info.Mode().IsRegular() {
		return nil
	}
	return func(ctx context.Context) (config.Config, error) {
		s, err := readSettings(file, flags)
		if err != nil {
			return s.Config, err
		}
		cfg, err := s.completeOffline(ctx)
		if s.needsSTUN() {
			cfg.Advertise = running.Advertise
		}
		return cfg, err
	}
}

// reloadOn reloads the node at each signal, until ctx is done.
func reloadOn(ctx context.Context, signals <-chan os.Signal, n *node.Node) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			_, _ = n.Reload(ctx) // the node logs the outcome
		}
	}
}
