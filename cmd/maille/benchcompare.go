package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"maille/bench/load/report"
	"maille/bench/load/result"
)

func benchCompareCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "compare A B",
		Short:   "Compare two runs, given their --out directories",
		Example: "  maille bench compare before after",
		Args:    exactArgs(2, "two directories"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var both [2][]*result.Result
			for i, dir := range args {
				r, err := report.Read(dir)
				if err != nil {
					return err
				}
				both[i] = []*result.Result{r}
			}
			return printRatios(cmd.OutOrStdout(), args[0], args[1], both)
		},
	}
}

func printRatios(w io.Writer, a, b string, both [2][]*result.Result) error {
	ratios, err := report.Compare(both[0], both[1])
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "A is %s, B is %s\n", a, b)
	for i, runs := range both {
		for n, r := range runs {
			if len(r.Tainted) > 0 {
				fmt.Fprintf(w, "TAINTED  run %d of %c: %s\n", n+1, 'A'+i, r.Tainted[0])
			}
			for _, c := range r.Verdict(nil).Checks {
				if !c.Met {
					fmt.Fprintf(w, "MISSED   run %d of %c: %s: %s\n", n+1, 'A'+i, c.Goal, c.Measured)
				}
			}
		}
	}
	fmt.Fprintln(w)
	return table(w, "METRIC A B B/A SPREAD", func(row func(...any)) {
		for _, r := range ratios {
			spread := "one pair"
			if len(both[0]) > 1 {
				spread = fmt.Sprintf("%.2f-%.2f", r.Low, r.High)
			}
			row(r.Name, significant(r.A), significant(r.B), fmt.Sprintf("%.2f", r.Ratio), spread)
		}
	})
}

// significant formats a figure with at least four significant digits, and large ones without an exponent.
func significant(v float64) string {
	if v >= 1000 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.4g", v)
}

func benchVersusCommand() *cobra.Command {
	var (
		flags    benchFlags
		scenario string
		rounds   int
		out      string
	)
	cmd := &cobra.Command{
		Use:   "versus URL1 URL2",
		Short: "Benchmark two running servers alternately under the same load",
		Long: `Benchmark two running servers alternately (A B A B) under the same load, so that changing machine
conditions affect both. Each camera and microphone sends on its own schedule, as real clients do.
The flags --slo, --wan and --older have no effect here.
A URL may include the API key and secret: ws://key:secret@host:7880`,
		Example: `  maille bench versus ws://127.0.0.1:7880 ws://key:secret@192.0.2.10:7880
  maille bench versus ws://127.0.0.1:7880 ws://127.0.0.1:7980 --scenario cost --metrics 127.0.0.1:6789,127.0.0.1:7989    # packets per CPU second`,
		Args: exactArgs(2, "two URLs"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if rounds < 1 {
				return errors.New("--rounds must be at least 1")
			}
			s, err := loadScenario(scenario)
			if err != nil {
				return err
			}
			if err := flags.apply(cmd, s); err != nil {
				return err
			}
			s.Independent = true // senders in step would favour a server that batches its writes
			to, err := parseTargets(args, flags)
			if err != nil {
				return err
			}
			for _, t := range to {
				if err := t.Reachable(cmd.Context(), s.FirstRoom()); err != nil {
					return err
				}
			}
			var both [2][]*result.Result
			room := s.Room
			for round := range rounds {
				if !cmd.Flags().Changed("room") { // the previous round's rooms time out during this one
					s.Room = fmt.Sprintf("%s-round%d", cmp.Or(room, "bench"), round+1)
				}
				for i, t := range to {
					fmt.Fprintf(cmd.OutOrStdout(), "\nround %d of %d, %s\n", round+1, rounds, t.URL)
					dir := ""
					if out != "" {
						dir = fmt.Sprintf("%s/%c%d", out, 'a'+i, round+1)
					}
					r, err := runScenario(cmd, s, to[i:i+1], flags, dir)
					if err != nil {
						return err
					}
					if err := cmd.Context().Err(); err != nil {
						return errors.New("interrupted; the servers are only compared once all rounds have finished")
					}
					if dir != "" {
						if err := report.Write(dir, r, nil); err != nil {
							return err
						}
					}
					both[i] = append(both[i], r)
				}
			}
			fmt.Fprintln(cmd.OutOrStdout())
			return printRatios(cmd.OutOrStdout(), to[0].URL, to[1].URL, both)
		},
	}
	flags.register(cmd)
	cmd.Flags().StringVar(&scenario, "scenario", "meeting-30", "name or file of a scenario without faults")
	cmd.Flags().IntVar(&rounds, "rounds", 2, "number of times to measure each server")
	cmd.Flags().StringVar(&out, "out", "", "directory for the results of each round")
	return cmd
}
