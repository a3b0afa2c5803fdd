package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/bench/load"
	"maille/bench/load/plan"
	"maille/bench/load/report"
	"maille/bench/load/result"
	"maille/bench/load/wan"
	"maille/node/auth"
)

// Exit codes of maille bench run besides 0, and 1 for mistakes.
const (
	goalsMissed exitCode = 2
	noNetwork   exitCode = 3 // this machine cannot have regions
	untrusted   exitCode = 4 // the goals were met, and something made the figures doubtful
)

// benchFlags change a scenario. Those that lk perf load-test has have the same names.
type benchFlags struct {
	wan, layout, codec, room, slo, key, secret string
	duration, ramp                             time.Duration
	perSecond                                  float64
	video, audio, subscribers, frameRate       int
	noSimulcast, fit                           bool
	agents, metrics                            []string
	seed                                       uint64
	older                                      string
}

func (f *benchFlags) register(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.StringVar(&f.wan, "wan", "", "network between the regions: lan, france, europe, world, bad or awful")
	fs.StringVar(&f.layout, "layout", "", "what people see: speaker, 3x3, 4x4, 5x5, all, which is everybody in full size, or none")
	fs.StringVar(&f.codec, "video-codec", "", "vp8, vp9 or h264")
	fs.StringVar(&f.room, "room", "", "name of the room")
	fs.StringVar(&f.slo, "slo", "", "goals that decide about the exit code, such as 'e2e.p99<250ms,gap.p95<3s'")
	fs.StringVar(&f.key, "api-key", auth.DevKey, "API key of running servers")
	fs.StringVar(&f.secret, "api-secret", auth.DevSecret, "secret of the key")
	fs.DurationVar(&f.duration, "duration", 0, "measured time after everybody has joined; faults come earlier or later in proportion")
	fs.DurationVar(&f.ramp, "ramp", 0, "time in which people join")
	fs.Float64Var(&f.perSecond, "num-per-second", 0, "how many people join in a second, instead of --ramp")
	fs.IntVar(&f.video, "video-publishers", 0, "people with a camera, spread over the regions")
	fs.IntVar(&f.audio, "audio-publishers", 0, "people with a microphone, spread over the regions")
	fs.IntVar(&f.subscribers, "subscribers", 0, "people who publish nothing, spread over the regions")
	fs.IntVar(&f.frameRate, "frame-rate", 0, "frames a second of each camera, 15 to 30")
	fs.BoolVar(&f.noSimulcast, "no-simulcast", false, "cameras send one encoding")
	fs.BoolVar(&f.fit, "fit", false, "leave out rooms or subscribers if this machine is too small for all")
	fs.StringSliceVar(&f.agents, "agents", nil, "addresses of machines that play the people, one for each region; see maille bench agent --help")
	fs.StringSliceVar(&f.metrics, "metrics", nil, "addresses of the Prometheus metrics of running servers, one for each, for what they use of this machine")
	fs.StringVar(&f.older, "older", "", "another version of maille, which the nodes run until the scenario upgrades them")
	fs.Uint64Var(&f.seed, "seed", 0, "repeats the same random decisions")
}

func (f *benchFlags) apply(cmd *cobra.Command, s *plan.Scenario) error {
	given := cmd.Flags().Changed
	for name, set := range map[string]func(){
		"wan": func() { s.WAN = f.wan }, "layout": func() { s.Layout = f.layout }, "video-codec": func() { s.Codec = f.codec },
		"room": func() { s.Room = f.room }, "duration": func() { s.Last(f.duration) }, "ramp": func() { s.Ramp = f.ramp },
		"no-simulcast": func() { s.NoSimulcast = f.noSimulcast }, "seed": func() { s.Seed = f.seed },
		"slo": func() { s.Goals = strings.Split(f.slo, ",") }, "frame-rate": func() { s.FrameRate = f.frameRate },
	} {
		if given(name) {
			set()
		}
	}
	if given("video-publishers") || given("audio-publishers") || given("subscribers") {
		s.Spread(f.video, f.audio, f.subscribers)
	}
	if f.fit {
		s.Fit(runtime.NumCPU())
	}
	if given("num-per-second") {
		if f.perSecond <= 0 {
			return fmt.Errorf("--num-per-second must be above 0, such as 5")
		}
		s.Ramp = time.Duration(float64(s.People()) / f.perSecond * float64(time.Second))
	}
	return s.Check()
}

func benchRunCommand() *cobra.Command {
	var (
		flags   benchFlags
		out     string
		targets []string
	)
	cmd := &cobra.Command{
		Use:   "run SCENARIO|FILE",
		Short: "Run a scenario, and say whether its goals were met",
		Long: `Run a scenario that maille has (maille bench list) or a file (maille bench sample).

The exit code is 0 if the goals were met, 2 if not, 4 if they were but the figures cannot be trusted
(TAINTED), 3 if this machine cannot have a network of regions, and 1 for all other errors. Without root, the run makes a user namespace.`,
		Example: `  maille bench run meeting-30 --wan world --out result
  maille bench run my.yaml --slo 'e2e.p99<250ms,gap.p95<3s'
  maille bench run meeting-30 --target ws://127.0.0.1:7880        # a running server, such as maille dev`,
		Args: needs(1, "a scenario"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := loadScenario(args[0])
			if err != nil {
				return err
			}
			if err := flags.apply(cmd, s); err != nil {
				return err
			}
			to, err := parseTargets(targets, flags)
			if err != nil {
				return err
			}
			if len(to) == 0 {
				if code, ran, err := wan.Elevate(cmd.Context()); err != nil {
					return unavailable(cmd, err)
				} else if ran {
					return exitCode(code)
				}
			}
			r, err := runScenario(cmd, s, to, flags, out)
			if err != nil {
				return unavailable(cmd, err)
			}
			return judge(cmd, s, r, out)
		},
	}
	flags.register(cmd)
	cmd.Flags().StringVar(&out, "out", "", "folder for summary.json, series.csv, report.html and logs")
	cmd.Flags().StringSliceVar(&targets, "target", nil, "URLs of running servers, one for all regions or one for each, instead of own nodes")
	return cmd
}

// unavailable gives the error of a machine that cannot have regions its own exit code, so that scripts can
// skip the run.
func unavailable(cmd *cobra.Command, err error) error {
	if errors.Is(err, wan.ErrUnavailable) {
		fmt.Fprintln(cmd.ErrOrStderr(), "maille:", err)
		return noNetwork
	}
	return err
}

func parseTargets(urls []string, f benchFlags) (out []plan.Target, err error) {
	if n := len(f.metrics); n > 0 && n != len(urls) {
		return nil, fmt.Errorf("--metrics has %d addresses for %d running servers, and needs one for each, such as 127.0.0.1:6789", n, len(urls))
	}
	for i, u := range urls {
		t, err := plan.ParseTarget(u, load.Key{ID: f.key, Secret: f.secret})
		if err != nil {
			return nil, err
		}
		if len(f.metrics) > 0 {
			t.Metrics = f.metrics[i]
		}
		out = append(out, t)
	}
	return out, nil
}

// runScenario runs a scenario with this binary. out is for logs, and may be empty.
func runScenario(cmd *cobra.Command, s *plan.Scenario, to []plan.Target, flags benchFlags, out string) (*result.Result, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	o := plan.Options{
		Scenario: s, Binary: binary, Targets: to, Live: cmd.OutOrStdout(), Command: commandLine(),
		Agents: flags.agents, Older: flags.older, Secret: os.Getenv(plan.SecretVariable),
	}
	if out != "" {
		o.Logs = out + "/logs"
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s: %d people in %d regions, for %v\n", s.Name, s.People(), len(s.Regions), s.WarmUp()+s.Duration)
	if have := runtime.NumCPU(); len(to) == 0 && s.Cores > have {
		fmt.Fprintf(cmd.OutOrStdout(), "machine  %d processors, and this needs about %d; with --fit, fewer people join\n", have, s.Cores)
	}
	r, err := plan.Run(cmd.Context(), o)
	if errors.Is(err, context.Canceled) && r != nil {
		r.Tainted = append(r.Tainted, "stopped before its end")
		err = nil
	} else if errors.Is(err, context.Canceled) {
		return nil, errors.New("stopped before anything was measured")
	}
	return r, err
}

// commandLine is how to repeat the run, without secrets.
func commandLine() string {
	args := append([]string{"maille"}, os.Args[1:]...)
	for i, a := range args {
		if strings.HasPrefix(a, "--api-secret") || strings.Contains(a, "@") {
			args[i] = "--api-secret=..."
		}
		if i > 0 && args[i-1] == "--api-secret" {
			args[i] = "..."
		}
		if strings.ContainsAny(a, " <>|&;*") {
			args[i] = "'" + a + "'"
		}
	}
	return strings.Join(args, " ")
}

// judge writes the report, prints the figures and the verdict, and returns its exit code.
func judge(cmd *cobra.Command, s *plan.Scenario, r *result.Result, out string) error {
	goals, err := s.ParsedGoals()
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	if out != "" {
		if err := report.Write(out, r, goals); err != nil {
			return err
		}
		fmt.Fprintf(w, "\nwritten to %s; open %s/report.html\n", out, out)
	}
	v := r.Verdict(goals)
	fmt.Fprintln(w)
	if err := printResult(w, r); err != nil {
		return err
	}
	fmt.Fprintln(w)
	for _, t := range r.Tainted {
		fmt.Fprintf(w, "TAINTED  %s\n", t)
	}
	for _, f := range v.Findings {
		fmt.Fprintf(w, "note     %s\n", f)
	}
	missed := false
	for _, c := range v.Checks {
		fmt.Fprintf(w, "%s  %s: %s\n", map[bool]string{true: "met    ", false: "MISSED "}[c.Met], c.Goal, c.Measured)
		missed = missed || !c.Met
	}
	switch {
	case missed:
		return goalsMissed
	case !v.Passed:
		return untrusted
	}
	return nil
}
