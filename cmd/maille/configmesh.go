package main

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"maille/node/config"
)

const configMeshExample = "maille config mesh 192.0.2.10 192.0.2.20 192.0.2.30 > mesh.yaml"

// configMeshCommand returns the command that generates the configuration for the first nodes of a mesh. Keys are read
// from random.
func configMeshCommand(random io.Reader) *cobra.Command {
	return &cobra.Command{
		Use:   "mesh ADDRESS...",
		Short: "Generate the configuration and keys for a new mesh, given its first nodes' addresses",
		Long: `Print the configuration for a new mesh: the addresses of its first nodes, which serve as seeds, and
newly generated keys. The file is the input to maille node token; keep it on the machine that holds
the mesh's CA. See maille config sample for other settings that you can add for all nodes.`,
		Example: "  " + configMeshExample,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("specify the addresses of the first nodes; try:  %s", configMeshExample)
			}
			text, err := newMesh(args, random)
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
}

// newMesh returns the settings that all nodes of a new mesh have in common.
func newMesh(addresses []string, random io.Reader) ([]byte, error) {
	c := config.Default()
	for _, addr := range addresses {
		if _, err := netip.ParseAddr(addr); err == nil || !strings.Contains(addr, ":") {
			addr = net.JoinHostPort(addr, strconv.Itoa(c.Ports.Gossip))
		}
		c.Seeds = append(c.Seeds, addr)
	}
	id, secret, gossip := make([]byte, 4), make([]byte, 32), make([]byte, 32)
	for _, b := range [][]byte{id, secret, gossip} {
		if _, err := io.ReadFull(random, b); err != nil {
			return nil, err
		}
	}
	c.Keys = map[string]string{"API" + hex.EncodeToString(id): hex.EncodeToString(secret)}
	c.GossipKeys = config.Keyring{gossip}
	if _, err := sharedConfig(c, "name", "region", true); err != nil {
		return nil, errors.Join(err, fmt.Errorf("try:  %s", configMeshExample))
	}
	return c.Text(), nil
}
