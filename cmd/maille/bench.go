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

	"maille/bench/load"
	"maille/bench/load/loadtest"
	"maille/bench/load/wan"
)

func benchCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Run multi-region load and fault tests, on this machine or against running servers",
		Long: `Measure meetings from the participants' point of view: latency, packet loss, and how long a failure
interrupts their media. A scenario starts nodes, connects them through an emulated WAN with latency
and packet loss, and adds simulated participants.

Start with:  maille bench run meeting-30 --out result
How to read the report:  maille help load`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 { // otherwise cobra would print the help and exit with 0
				return fmt.Errorf("unknown command %q for maille bench; for usage, run:  maille bench --help", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(benchRunCommand(), benchCapacityCommand(), benchPlanCommand(), benchListCommand(), benchSampleCommand(), benchCompareCommand(), benchVersusCommand(), benchTableCommand(), benchAgentCommand())
	return cmd
}

func benchListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the built-in scenarios and WAN profiles",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			if err := table(out, "SCENARIO PARTICIPANTS NODES CORES TIME DESCRIPTION", func(row func(...any)) {
				for _, name := range load.ScenarioNames() {
					if s, err := loadScenario(name); err == nil {
						row(name, s.People(), s.Nodes(), max(s.Cores, 1), s.WarmUp()+s.Duration, s.About)
					}
				}
			}); err != nil {
				return err
			}
			fmt.Fprintln(out)
			return table(out, "WAN DESCRIPTION", func(row func(...any)) {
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
		Short: "Print a commented sample scenario, or a built-in scenario",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			b := load.SampleScenario()
			if len(args) > 0 {
				var ok bool
				if b, ok = load.ReadScenario(args[0]); !ok {
					return unknownScenario(args[0])
				}
			}
			_, err := cmd.OutOrStdout().Write(b)
			return err
		},
	}
}

// benchAgentCommand returns the load generator command. maille bench run starts it to simulate each region's
// participants, and other machines run it to generate load remotely.
func benchAgentCommand() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Simulate participants for maille bench run --agents on another machine",
		Long: `Simulate participants for a maille bench run --agents command on another machine. Both machines
must have the same secret in MAILLE_BENCH_SECRET.`,
		Example: "  MAILLE_BENCH_SECRET=... maille bench agent --listen 192.0.2.7:7990",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if listen == "" {
				useHugePages(0)
				return loadtest.Agent(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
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
			return loadtest.Listen(cmd.Context(), l, binary, os.Getenv(loadtest.SecretVariable))
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "", "address on which to accept runs")
	return cmd
}

// exactArgs requires exactly n arguments. Its error shows the command's first example.
func exactArgs(n int, what string) cobra.PositionalArgs {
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
		return fmt.Errorf("file %s does not exist; create one with:  maille bench sample > %s", name, name)
	}
	return fmt.Errorf("unknown scenario %q; use one of %s, or specify a .yaml file", name,
		strings.Join(load.ScenarioNames(), ", "))
}

func loadScenario(name string) (*loadtest.Scenario, error) {
	b, shipped := load.ReadScenario(name)
	file := name + ".yaml"
	if !shipped {
		file = name
		info, err := os.Stat(file)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, unknownScenario(name)
		}
		if err == nil && !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file", name)
		}
		if err == nil {
			b, err = os.ReadFile(file)
		}
		if err != nil {
			return nil, err
		}
	}
	s, err := loadtest.Parse(file, b)
	if err != nil {
		return nil, err
	}
	s.Name = strings.TrimSuffix(filepath.Base(file), ".yaml")
	return s, nil
}
