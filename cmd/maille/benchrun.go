package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/bench/load"
	"maille/bench/load/loadtest"
	"maille/bench/load/report"
	"maille/bench/load/result"
	"maille/bench/load/wan"
	"maille/node/auth"
)

const layoutHelp = "video layout of each participant: speaker, 3x3, 4x4, 5x5, " +
	"all (everyone at full size), audio or none"

// Exit codes of maille bench run, in addition to 0 for success and 1 for other errors.
const (
	exitGoalsMissed exitCode = 2
	exitNoNetwork   exitCode = 3 // this machine cannot emulate a multi-region network
	exitTainted     exitCode = 4 // the goals were met, but the run is tainted
)

// benchFlags holds the flags that override a scenario. Flags shared with lk perf load-test have the same names.
type benchFlags struct {
	wan, layout, codec, room, slo, key, secret string
	duration, ramp, applause                   time.Duration
	perSecond                                  float64
	video, audio, subscribers, frameRate       int
	noSimulcast, fit, noProbes                 bool
	agents, metrics, accepted                  []string
	seed                                       uint64
	older, metricsListen, profiles             string
}

func (f *benchFlags) register(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.StringVar(&f.wan, "wan", "",
		"WAN profile between the nodes that a run starts: lan, france, europe, world, distant, bad, awful or national")
	fs.StringVar(&f.layout, "layout", "", layoutHelp)
	fs.StringVar(&f.codec, "video-codec", "", "video codec: vp8, vp9 or h264")
	fs.StringVar(&f.room, "room", "", "room name, or the prefix of several")
	fs.StringVar(&f.slo, "slo", "", "goals that determine the exit code of bench run, such as 'e2e.p99<250ms,gap.p95<3s'")
	fs.StringVar(&f.key, "api-key", auth.DevKey, "API key for running servers")
	fs.StringVar(&f.secret, "api-secret", auth.DevSecret, "API secret")
	fs.DurationVar(&f.duration, "duration", 0, "measurement time after all participants have joined; fault times are scaled to match")
	fs.DurationVar(&f.ramp, "ramp", 0, "ramp-up time over which participants join")
	fs.DurationVar(&f.applause, "applause", 0, "mean interval between the reactions of each participant")
	fs.Float64Var(&f.perSecond, "num-per-second", 0, "participants that join per second; alternative to --ramp")
	fs.IntVar(&f.video, "video-publishers", 0, "participants per room that publish video, spread across the regions")
	fs.IntVar(&f.audio, "audio-publishers", 0, "participants per room that publish audio, spread across the regions")
	fs.IntVar(&f.subscribers, "subscribers", 0, "participants per room that only subscribe, spread across the regions")
	fs.IntVar(&f.frameRate, "frame-rate", 0, "video frame rate, 15 to 30")
	fs.BoolVar(&f.noSimulcast, "no-simulcast", false, "publish a single video encoding")
	fs.BoolVar(&f.fit, "fit", false, "reduce the number of rooms or subscribers to fit this machine, if the scenario sets cores")
	fs.StringSliceVar(&f.agents, "agents", nil, "addresses of machines that simulate the participants, one per region; see maille bench agent --help")
	fs.StringSliceVar(&f.metrics, "metrics", nil, "Prometheus metrics addresses of the running servers, one per server, to measure their resource usage")
	fs.StringVar(&f.older, "older", "", "another maille binary, which the nodes run until the scenario upgrades them")
	fs.BoolVar(&f.noProbes, "no-probes", false, "leave out the scenario's Chromium probes and their goals")
	fs.StringSliceVar(&f.accepted, "accept-taint", nil, "taints that do not fail the run: "+result.TaintNames())
	fs.StringVar(&f.metricsListen, "metrics-listen", "", "address at which Prometheus can read the run's live figures")
	fs.Uint64Var(&f.seed, "seed", 0, "random seed, for repeatable runs")
}

func (f *benchFlags) apply(cmd *cobra.Command, s *loadtest.Scenario) error {
	given := cmd.Flags().Changed
	for name, set := range map[string]func(){
		"wan": func() { s.WAN = f.wan }, "layout": func() { s.Layout = f.layout }, "video-codec": func() { s.Codec = f.codec },
		"room": func() { s.Room = f.room }, "duration": func() { s.Last(f.duration) }, "ramp": func() { s.Ramp = f.ramp },
		"no-simulcast": func() { s.NoSimulcast = f.noSimulcast }, "seed": func() { s.Seed = f.seed },
		"slo": func() { s.Goals = strings.Split(f.slo, ",") }, "frame-rate": func() { s.FrameRate = f.frameRate },
		"applause": func() { s.Applause = f.applause },
	} {
		if given(name) {
			set()
		}
	}
	spread := given("video-publishers") || given("audio-publishers") || given("subscribers")
	if spread {
		s.Spread(f.video, f.audio, f.subscribers)
	}
	if (spread || given("layout")) && !given("slo") {
		s.DropUnmeasurableGoals()
	}
	if f.fit {
		s.Fit(runtime.NumCPU())
	}
	if given("num-per-second") {
		if f.perSecond <= 0 {
			return fmt.Errorf("--num-per-second must be greater than 0, for example 5")
		}
		s.Ramp = time.Duration(float64(s.People()) / f.perSecond * float64(time.Second))
	}
	if err := cmp.Or(s.Check(), result.CheckTaintNames(f.accepted)); err != nil {
		return err
	}
	if f.noProbes {
		s.DropProbes()
	}
	return nil
}

func benchRunCommand() *cobra.Command {
	var (
		flags     benchFlags
		out, link string
		targets   []string
	)
	cmd := &cobra.Command{
		Use:   "run SCENARIO|FILE",
		Short: "Run a scenario and report whether its goals were met",
		Long: `Run a built-in scenario (see maille bench list) or a scenario file (see maille bench sample).
Without root or --target, the run creates a user namespace.

Exit codes:
  0  the goals were met
  1  any other error
  2  the goals were not met
  3  this machine cannot emulate a multi-region network
  4  the goals were met, but the measurements are unreliable (TAINTED)`,
		Example: `  maille bench run meeting-30 --wan world --out result
  maille bench run my.yaml --slo 'e2e.p99<250ms,gap.p95<3s'
  maille bench run meeting-30 --target ws://127.0.0.1:7880        # a running server, such as maille dev`,
		Args: exactArgs(1, "a scenario"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := loadScenario(args[0])
			if err != nil {
				return err
			}
			if err := flags.apply(cmd, s); err != nil {
				return err
			}
			if link != "" {
				origin, _, _, err := load.ParseLink(link)
				if err != nil {
					return err
				}
				if s.Link, s.BuiltInPage = link, true; len(targets) == 0 {
					targets = []string{"ws" + strings.TrimPrefix(origin, "http")}
				}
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
			return reportResult(cmd, s, r, out)
		},
	}
	flags.register(cmd)
	cmd.Flags().StringVar(&out, "out", "", "directory for summary.json, series.csv, report.html, junit.xml and logs")
	cmd.Flags().StringVar(&flags.profiles, "cpu-profile", "",
		"directory for CPU profiles of the load generator during the measurement, one per process")
	cmd.Flags().StringVar(&link, "link", "", "guest link of a meeting on a running server, which participants enter like the built-in page")
	cmd.Flags().StringSliceVar(&targets, "target", nil, "URLs of running servers, one in total or one per region, to use instead of starting nodes")
	return cmd
}

// unavailable maps wan.ErrUnavailable to its own exit code, so that scripts can skip the run on machines that cannot
// emulate regions.
func unavailable(cmd *cobra.Command, err error) error {
	if errors.Is(err, wan.ErrUnavailable) {
		fmt.Fprintln(cmd.ErrOrStderr(), "maille:", escapeLines(err.Error()))
		return exitNoNetwork
	}
	return err
}

func parseTargets(urls []string, f benchFlags) (out []loadtest.Target, err error) {
	if n := len(f.metrics); n > 0 && n != len(urls) {
		return nil, fmt.Errorf("--metrics has %d addresses for %d running servers; specify one for each server, for example 127.0.0.1:6789", n, len(urls))
	}
	for i, u := range urls {
		t, err := loadtest.ParseTarget(u, load.Key{ID: f.key, Secret: f.secret})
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

// runScenario runs a scenario using this binary. Logs are written under out, which may be empty.
func runScenario(cmd *cobra.Command, s *loadtest.Scenario, to []loadtest.Target, flags benchFlags, out string) (*result.Result, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	o := loadtest.Options{
		Scenario: s, Binary: binary, Targets: to, Live: cmd.OutOrStdout(), Command: commandLine(os.Args[1:]),
		Agents: flags.agents, Older: flags.older, Secret: os.Getenv(loadtest.SecretVariable),
		Metrics: flags.metricsListen, Profiles: flags.profiles,
	}
	if out != "" {
		o.Logs = out + "/logs"
	}
	where := ""
	if len(s.Regions) > 1 {
		where = fmt.Sprintf(" in %d regions", len(s.Regions))
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s: %d participants%s, who join for %v and are then measured for %v\n",
		s.Name, s.People(), where, s.WarmUp(), s.Duration)
	if have := runtime.NumCPU(); len(to) == 0 && s.Cores > have {
		fmt.Fprintf(cmd.OutOrStdout(), "machine  %d cores, but this scenario needs about %d; use --fit to reduce the number of participants\n", have, s.Cores)
	}
	r, err := loadtest.Run(cmd.Context(), o)
	if errors.Is(err, context.Canceled) && r != nil {
		r.Tainted = append(r.Tainted, "the run was interrupted")
		err = nil
	} else if errors.Is(err, context.Canceled) {
		return nil, errors.New("interrupted before anything was measured")
	}
	if r != nil {
		r.Accept(flags.accepted)
	}
	return r, err
}

var (
	// urlSecret matches the key and the secret in a URL. Like net/url, it treats the last @ of the URL's authority as
	// the end of the secret.
	urlSecret = regexp.MustCompile(`(://[^/:]*):[^/]*@`)
	// shellWord matches arguments that need no quotes.
	shellWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)
)

// commandLine returns the shell command that repeats a run with the given arguments, with secrets redacted.
func commandLine(args []string) string {
	words := []string{"maille"}
	for i, a := range args {
		switch {
		case i > 0 && (args[i-1] == "--api-secret" || args[i-1] == "--link"):
			a = "..."
		case strings.HasPrefix(a, "--api-secret="), strings.HasPrefix(a, "--link="):
			a = a[:strings.Index(a, "=")] + "=..."
		default:
			a = urlSecret.ReplaceAllString(a, "$1:...@")
		}
		if !shellWord.MatchString(a) {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		words = append(words, a)
	}
	return strings.Join(words, " ")
}

// reportResult writes the report, prints the measurements and the verdict, and returns the matching exit code.
func reportResult(cmd *cobra.Command, s *loadtest.Scenario, r *result.Result, out string) error {
	goals, err := s.ParsedGoals()
	if err != nil {
		return err
	}
	w := cmd.OutOrStdout()
	if out != "" {
		if err := report.Write(out, r, goals); err != nil {
			return err
		}
		fmt.Fprintf(w, "\nresults written to %s; open %s/report.html\n", out, out)
	}
	v := r.Verdict(goals)
	fmt.Fprintln(w)
	if err := printResult(w, r); err != nil {
		return err
	}
	if err := printClients(w, r); err != nil {
		return err
	}
	fmt.Fprintln(w)
	for _, symptom := range v.Symptoms {
		fmt.Fprintf(w, "symptom  %s\n", symptom)
	}
	if v.Cause != "" {
		fmt.Fprintf(w, "cause    %s\n", v.Cause)
	}
	for _, t := range r.Tainted {
		if name := result.TaintName(t); name != "" {
			t += " [" + name + "]"
		}
		fmt.Fprintf(w, "TAINTED  %s\n", t)
	}
	for _, t := range r.Accepted {
		fmt.Fprintf(w, "accepted %s\n", t)
	}
	for _, f := range v.Findings {
		fmt.Fprintf(w, "note     %s\n", f)
	}
	missed := false
	for _, c := range v.Checks {
		fmt.Fprintf(w, "%s  %s: %s\n", map[bool]string{true: "met    ", false: "MISSED "}[c.Met], c.Goal, c.Measured)
		missed = missed || !c.Met
	}
	outcome, exit := "passed", error(nil)
	switch {
	case missed && len(r.Tainted) > 0:
		outcome, exit = "goals missed, tainted", exitGoalsMissed
	case missed:
		outcome, exit = "goals missed, not tainted", exitGoalsMissed
	case !v.Passed:
		outcome, exit = "goals met, tainted", exitTainted
	}
	fmt.Fprintf(w, "\noutcome  %s\n", outcome)
	return exit
}
