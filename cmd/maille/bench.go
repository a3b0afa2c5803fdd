package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"maille/bench/load/plan"
	"maille/bench/load/scenarios"
	"maille/bench/load/wan"
)

func benchCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure meetings over regions, with faults, on this machine or against running servers",
		Long: `Measure meetings as their participants see them: delay, loss, and for how long a failure
silences them. A scenario starts nodes, joins them by a network with the delay and loss of a WAN,
and lets people join.

Start with:  maille bench run meeting-30 --out result
How to read the report:  maille help load`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 { // cobra would print the help and exit with 0
				return fmt.Errorf("there is no maille bench %s; what there is:  maille bench --help", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(benchRunCommand(), benchListCommand(), benchSampleCommand(), benchCompareCommand(), benchVersusCommand(), benchTableCommand(), benchAgentCommand())
	return cmd
}

func benchListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List scenarios and networks",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			if err := table(out, "SCENARIO PEOPLE NODES CORES TIME ABOUT", func(row func(...any)) {
				for _, name := range scenarios.Names() {
					if s, err := loadScenario(name); err == nil {
						row(name, s.People(), s.Nodes(), max(s.Cores, 1), s.WarmUp()+s.Duration, s.About)
					}
				}
			}); err != nil {
				return err
			}
			fmt.Fprintln(out)
			return table(out, "WAN ABOUT", func(row func(...any)) {
				for _, p := range wan.Profiles {
					row(p.Name, p.About)
				}
			})
		},
	}
}

func benchSampleCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "sample [SCENARIO]",
		Short: "Print a scenario file with every field explained, or one that maille has",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			b := scenarios.Sample()
			if len(args) > 0 {
				var ok bool
				if b, ok = scenarios.Read(args[0]); !ok {
					return unknownScenario(args[0])
				}
			}
			_, err := cmd.OutOrStdout().Write(b)
			return err
		},
	}
}

// benchAgentCommand is how maille bench run starts the people of each region, and how other machines
// lend themselves.
func benchAgentCommand() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Play people for maille bench run --agents on another machine",
		Long: `Play people for maille bench run --agents on another machine. Both need the same secret in
MAILLE_BENCH_SECRET.`,
		Example: "  MAILLE_BENCH_SECRET=... maille bench agent --listen 192.0.2.7:7990",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if listen == "" {
				return plan.Agent(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
			}
			binary, err := os.Executable()
			if err != nil {
				return err
			}
			l, err := net.Listen("tcp", listen)
			if err != nil {
				return fmt.Errorf("--listen: %w", err)
			}
			defer l.Close()
			fmt.Fprintf(cmd.OutOrStdout(), "waiting for runs on %s\n", l.Addr())
			return plan.Listen(cmd.Context(), l, binary, os.Getenv(plan.SecretVariable))
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "", "address for those who start runs")
	return cmd
}

// needs requires a number of arguments. Its error shows the first example of the command.
func needs(n int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == n {
			return nil
		}
		example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n")
		return fmt.Errorf("%s needs %s; try:  %s", cmd.CommandPath(), what, example)
	}
}

func unknownScenario(name string) error {
	if strings.HasSuffix(name, ".yaml") {
		return fmt.Errorf("there is no file %s; write one with:  maille bench sample > %s", name, name)
	}
	return fmt.Errorf("no scenario %q; there are %s, or name a file that ends in .yaml", name, strings.Join(scenarios.Names(), ", "))
}

func loadScenario(name string) (*plan.Scenario, error) {
	b, shipped := scenarios.Read(name)
	file := name + ".yaml"
	if !shipped {
		file = name
		info, err := os.Stat(file)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, unknownScenario(name)
		}
		if err == nil && !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is no file", name)
		}
		if err == nil {
			b, err = os.ReadFile(file)
		}
		if err != nil {
			return nil, err
		}
	}
	s, err := plan.Parse(file, b)
	if err != nil {
		return nil, err
	}
	s.Name = strings.TrimSuffix(filepath.Base(file), ".yaml")
	return s, nil
}
