package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/node/auth"
	"maille/node/config"
)

func tokenCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Create access tokens for clients"}
	cmd.AddCommand(tokenCreateCommand())
	return cmd
}

func tokenCreateCommand() *cobra.Command {
	var (
		key, secret, room, identity, name, metadata string
		regions                                     string
		ttl                                         time.Duration
		admin, hidden, listenOnly, updateOwn        bool
		phones                                      bool
		asJSON                                      bool
		file                                        string
	)
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Sign a token that lets one identity join one room",
		Example: `  maille token create --room standup --identity ann                  # for maille dev
  maille token create -c node.yaml --room standup --identity ann     # with a key from that file
If /etc/maille/node.yaml contains keys, the default is the first in alphabetical order.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if room == "" || identity == "" {
				return fmt.Errorf("a token needs a room and an identity; try:  maille token create --room standup --identity ann")
			}
			if f := cmd.Flags(); file == "" && !f.Changed("key") && !f.Changed("secret") && isNode(installedConfig) {
				file = installedConfig
			}
			if file != "" {
				var err error
				if key, secret, err = keyOf(file, cmd.Flags().Changed("key"), key); err != nil {
					return err
				}
			}
			can := !listenOnly
			c := &auth.Claims{
				Identity: identity, Name: name, Metadata: metadata,
				Video: &auth.Grants{
					RoomJoin: true, Room: room, RoomAdmin: admin, Hidden: hidden,
					CanPublish: &can, CanUpdateOwnMetadata: &updateOwn, SIPAdmin: phones, SIPCall: phones,
				},
			}
			if regions != "" {
				c.LimitRegions(regions)
			}
			token, err := auth.Mint(key, secret, c, ttl)
			if err != nil {
				return err
			}
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]any{
					"token": token, "room": room, "identity": identity, "expires_in_s": int(ttl.Seconds()),
				})
			}
			fmt.Fprintln(cmd.OutOrStdout(), token)
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVarP(&file, "config", "c", "", "node configuration file that contains the signing key")
	f.StringVar(&key, "key", auth.DevKey, "API key to sign with; with --config or on an installed node, the default is a configured key")
	f.StringVar(&secret, "secret", auth.DevSecret, "API secret; ignored with --config")
	f.StringVar(&room, "room", "", "room the token is for")
	f.StringVar(&identity, "identity", "", "participant identity, unique in the room")
	f.StringVar(&name, "name", "", "display name")
	f.StringVar(&metadata, "metadata", "", "participant metadata")
	f.StringVar(&regions, "regions", "", "comma-separated list of the regions that may serve the room")
	f.DurationVar(&ttl, "ttl", auth.DefaultTTL, "how long the token is valid")
	f.BoolVar(&admin, "admin", false, "allow administering the room")
	f.BoolVar(&phones, "phones", false, "allow placing SIP calls and managing SIP trunks")
	f.BoolVar(&hidden, "hidden", false, "hide the participant from others")
	f.BoolVar(&listenOnly, "listen-only", false, "do not allow publishing")
	f.BoolVar(&updateOwn, "update-own-metadata", false, "allow the participant to change its own name, metadata and attributes")
	f.BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// installedConfig is where the Debian package puts a node's configuration.
const installedConfig = "/etc/maille/" + configFile

// isNode reports whether file is a node configuration that contains API keys, or is unreadable for lack of permission.
func isNode(file string) bool {
	cfg, err := config.Read(file)
	return err == nil && len(cfg.Keys) > 0 || errors.Is(err, fs.ErrPermission)
}

// keyOf returns an API key and its secret from a node's configuration: the given key if named is true, otherwise the
// first key.
func keyOf(file string, named bool, key string) (string, string, error) {
	cfg, err := readSettings(file, nil)
	if errors.Is(err, fs.ErrPermission) {
		return "", "", fmt.Errorf("%w; run this as root to sign with the node's key, or add --key devkey for maille dev", err)
	}
	if err != nil {
		return "", "", err
	}
	all := slices.Sorted(maps.Keys(cfg.Keys))
	if len(all) == 0 {
		return "", "", fmt.Errorf("%s contains no API keys; run `maille config check %s` to see the expected format", file, file)
	}
	if !named {
		key = all[0]
	}
	secret, ok := cfg.Keys[key]
	if !ok {
		return "", "", fmt.Errorf("%s does not contain key %q; available keys: %s", file, key, strings.Join(all, ", "))
	}
	return key, secret, nil
}
