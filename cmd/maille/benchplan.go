package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"maille/bench/load/capacity"
	"maille/bench/load/sizing"
)

// maxCapacityReportSize limits capacity.json, in bytes. A step of a search takes less than 1 KiB.
const maxCapacityReportSize = 4 << 20

// planFlags holds the flags of maille bench plan.
type planFlags struct {
	users, france, node  string
	cores, bandwidthMbit float64
	oneServer, asJSON    bool
	assumptions          sizing.Assumptions
}

func benchPlanCommand() *cobra.Command {
	f := planFlags{assumptions: sizing.Defaults()}
	cmd := &cobra.Command{
		Use:   "plan [FILE]",
		Short: "Calculate the nodes, bandwidth, memory and disks for a number of users",
		Long: `Simulate the busiest moment with the nodes' own placement policy, and then the loss of each node and
each region. Print the nodes that each region needs, their traffic, and where the Raft voters go.

The users come from --users, --france or FILE, a CSV table with the columns region and users. Without
--node, the CPU costs are default figures. For details, run:  maille help capacity`,
		Example: `  maille bench plan --users paris=12000,lyon=5000,marseille=3000
  maille bench plan users.csv --node result --peak-percent 10 --json
  maille bench plan --users 300 --one-server --subtitles-percent 10 --minutes`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			users, err := f.readUsers(args)
			if err != nil {
				return err
			}
			machine, err := f.readMachine()
			if err != nil {
				return err
			}
			plan, err := sizing.New(sizing.Input{Users: users, Machine: machine, Assumptions: f.assumptions, OneServer: f.oneServer})
			if err != nil {
				return err
			}
			if f.asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(plan)
			}
			return printPlan(cmd.OutOrStdout(), plan)
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&f.users, "users", "", "number of users, or that of each region, such as paris=1200,lyon=300")
	fs.StringVar(&f.france, "france", "", "number of users to divide among the 18 regions of France by population")
	fs.StringVar(&f.node, "node", "", "directory that maille bench capacity --out wrote for one server, or its capacity.json")
	fs.Float64Var(&f.cores, "cores", 0, fmt.Sprintf("cores of a node; by default those that --node used, or else %d", sizing.DefaultCores))
	fs.Float64Var(&f.bandwidthMbit, "bandwidth-mbit", sizing.DefaultBandwidthMbit, "bandwidth of a node in Mbit/s, in each direction")
	fs.BoolVar(&f.oneServer, "one-server", false, "calculate the size of a single server instead of a number of nodes")
	fs.BoolVar(&f.asJSON, "json", false, "print the plan as JSON, with the traffic between every pair of regions")
	fs.AddFlagSet(assumptionFlags(&f.assumptions))
	return cmd
}

// assumptionFlags returns a flag for each field of a, whose default is its current value.
func assumptionFlags(a *sizing.Assumptions) *pflag.FlagSet {
	fs := pflag.NewFlagSet("assumptions", pflag.ContinueOnError)
	fs.SortFlags = false
	fs.Var(&a.MeetingSizes, "meeting-sizes", "meeting sizes, each with its share of the meetings")
	for _, c := range a.Choices() {
		fs.StringVar(c.Value, c.Flag, *c.Value, c.About)
	}
	for _, n := range a.Numbers() {
		fs.Float64Var(n.Value, n.Flag, *n.Value, n.About)
	}
	fs.BoolVar(&a.Minutes, "minutes", a.Minutes, "the installed model writes minutes, on idle cores")
	return fs
}

func (f *planFlags) readUsers(args []string) ([]sizing.Users, error) {
	switch hasFile := len(args) > 0; {
	case hasFile && f.users == "" && f.france == "":
		b, err := readAtMost(args[0], sizing.MaxFileSize)
		if err != nil {
			return nil, err
		}
		return sizing.ParseUsersFile(args[0], b)
	case !hasFile && f.users != "" && f.france == "":
		users, err := sizing.ParseUsers(f.users)
		if err != nil {
			return nil, fmt.Errorf("--users: %w", err)
		}
		return users, nil
	case !hasFile && f.users == "" && f.france != "":
		count, err := sizing.ParseCount(f.france)
		if err != nil {
			return nil, fmt.Errorf("--france: %w", err)
		}
		return sizing.France(count), nil
	}
	return nil, errors.New("specify the users with one of --users, --france and a file; try:  maille bench plan --users paris=1200,lyon=300")
}

func (f *planFlags) readMachine() (sizing.Machine, error) {
	if f.node == "" {
		return sizing.DefaultMachine(f.cores, f.bandwidthMbit), nil
	}
	file := f.node
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, "capacity.json")
	}
	var report capacity.Report
	b, err := readAtMost(file, maxCapacityReportSize)
	if err == nil {
		err = json.Unmarshal(b, &report)
	}
	if err != nil {
		return sizing.Machine{}, fmt.Errorf("--node: %w; specify the directory of maille bench capacity --out", err)
	}
	machine, err := sizing.MeasuredMachine(&report, f.cores, f.bandwidthMbit)
	if err != nil {
		return machine, fmt.Errorf("%s: %w", file, err)
	}
	return machine, nil
}

// readAtMost reads a file or a pipe of up to limit bytes.
func readAtMost(name string, limit int) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	b, err := io.ReadAll(io.LimitReader(file, int64(limit)+1))
	if len(b) > limit {
		return nil, fmt.Errorf("%s is larger than %d KiB", name, limit>>10)
	}
	return b, err
}
