package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/bench/load"
	"maille/bench/load/capacity"
	"maille/bench/load/loadtest"
	"maille/bench/load/report"
	"maille/node/auth"
)

// generatorGCPercent makes garbage collections rare, because each one delays the simulated participants.
const generatorGCPercent = 300

// capacityFlags holds the flags of maille bench capacity. Sizes are numbers of participants.
type capacityFlags struct {
	benchFlags
	targets                       []string
	meetingSize, start, step, max int
	settle                        time.Duration
	out                           string
	asJSON                        bool
}

func benchCapacityCommand() *cobra.Command {
	var f capacityFlags
	cmd := &cobra.Command{
		Use:   "capacity [SCENARIO|FILE]",
		Short: "Find how many participants a running server carries at full quality",
		Long: `Add meetings to a running server until a goal is missed, video is shed, connections fail, or --max or
the load generator's limit is reached. Report the last good size and what gave way. Any server that
speaks the LiveKit protocol can be tested.
The search overloads it, so do not use one that has real meetings.

Each meeting is one room of the scenario. The default is office: four participants with a camera
and a microphone each. For details, run:  maille help capacity

Exit codes:
  0  the capacity was found, or --max passed
  1  any other error
  2  a single meeting failed
  4  the load generator was the limit or the search was interrupted, so the capacity may be higher`,
		Example: `  maille bench capacity --target ws://127.0.0.1:7880 --out result
  maille bench capacity --target ws://KEY:SECRET@192.0.2.1:7880 --meeting-size 10 --start 200 --step 50 --json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := "office"
			if len(args) > 0 {
				name = args[0]
			}
			s, err := f.scenario(name)
			if err != nil {
				return err
			}
			return f.run(cmd, s)
		},
	}
	fs := cmd.Flags()
	fs.StringSliceVar(&f.targets, "target", nil, "URLs of the running servers of one cluster, one in total or one per region")
	fs.StringSliceVar(&f.metrics, "metrics", nil, "Prometheus metrics addresses of the servers, one per server, to report their resource usage")
	fs.StringVar(&f.key, "api-key", auth.DevKey, "API key")
	fs.StringVar(&f.secret, "api-secret", auth.DevSecret, "API secret")
	fs.StringVar(&f.slo, "slo", "loss<0.1%,e2e.p99<50ms", "goals that each size must meet; they replace the scenario's")
	fs.StringVar(&f.room, "room", "capacity", "prefix of the room names")
	fs.StringVar(&f.layout, "layout", "", layoutHelp)
	fs.StringVar(&f.codec, "video-codec", "", "video codec: vp8, vp9 or h264")
	fs.IntVar(&f.meetingSize, "meeting-size", 0, "participants per meeting, each with a camera and a microphone, instead of the scenario's")
	fs.IntVar(&f.start, "start", 0, "number of participants to continue with after the first meeting")
	fs.IntVar(&f.step, "step", 0, "participants to add at each step, in whole meetings, instead of doubling their number")
	fs.IntVar(&f.max, "max", load.MaxParticipants, "number of participants at which to stop")
	fs.DurationVar(&f.ramp, "ramp", 2*time.Second, "minimum time over which the participants of a step join")
	fs.Float64Var(&f.perSecond, "num-per-second", 20, "maximum number of participants that join per second")
	fs.DurationVar(&f.settle, "settle", 3*time.Second, "time between a step's last join and its measurement")
	fs.DurationVar(&f.duration, "duration", 8*time.Second, "measurement time for each size")
	fs.StringVar(&f.out, "out", "", "directory for capacity.json and for capacity.html, which has the plots")
	fs.BoolVar(&f.asJSON, "json", false, "print the result as JSON, and the progress to standard error")
	return cmd
}

// scenario checks the flags and returns the scenario of one meeting.
func (f *capacityFlags) scenario(name string) (*loadtest.Scenario, error) {
	switch {
	case len(f.targets) == 0:
		return nil, errors.New("specify the server to test; for maille dev, try:  maille bench capacity --target ws://127.0.0.1:7880")
	case f.meetingSize < 0 || f.meetingSize == 1:
		return nil, errors.New("--meeting-size must be at least 2")
	case min(f.start, f.step) < 0 || max(f.start, f.step) > f.max:
		return nil, fmt.Errorf("--start and --step must be between 0 and --max, which is %d", f.max)
	case !(f.perSecond > 0):
		return nil, errors.New("--num-per-second must be greater than 0, for example 5")
	}
	s, err := loadScenario(name)
	if err != nil {
		return nil, err
	}
	s.Last(f.duration)
	s.Rooms, s.Room, s.Ramp, s.Settle, s.Goals = 1, f.room, f.ramp, f.settle, strings.Split(f.slo, ",")
	s.Layout, s.Codec = cmp.Or(f.layout, s.Layout), cmp.Or(f.codec, s.Codec)
	if f.meetingSize > 0 {
		for i, r := range s.Regions {
			n := (f.meetingSize + len(s.Regions) - 1 - i) / len(s.Regions)
			s.Regions[i] = loadtest.Region{Name: r.Name, People: n, Cameras: n, Microphones: n}
		}
	}
	if err := s.Check(); err != nil {
		return nil, err
	}
	if f.max < s.People() || f.max > load.MaxParticipants {
		return nil, fmt.Errorf("--max must be between %d, which is one meeting, and %d", s.People(), load.MaxParticipants)
	}
	return s, nil
}

func (f *capacityFlags) run(cmd *cobra.Command, s *loadtest.Scenario) error {
	goals, err := s.ParsedGoals()
	if err != nil {
		return err
	}
	targets, err := parseTargets(f.targets, f.benchFlags)
	if err != nil {
		return err
	}
	meetings, err := loadtest.NewResizable(cmd.Context(), *s, targets, time.Duration(float64(time.Second)/f.perSecond))
	if err != nil {
		return err
	}
	defer meetings.Close()
	useHugePages(0)
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(generatorGCPercent))
	}
	live, size := cmd.OutOrStdout(), s.People()
	if f.asJSON {
		live = cmd.ErrOrStderr()
	}
	fmt.Fprintf(live, "%s: meetings of %d, goals %s\n%s\n", s.Name, size, f.slo, stepHeader)
	search := capacity.Search{Goals: goals, Start: f.start / size, Step: (f.step + size - 1) / size, Max: f.max / size}
	r, err := search.Run(cmd.Context(), meetings, func(step capacity.Step) { printStep(live, step) })
	if err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	r.Command = commandLine(os.Args[1:])
	return f.report(cmd.OutOrStdout(), live, r)
}

// stepHeader holds the column headings for printStep.
const stepHeader = "participants  Mbit/s    lost  latency p50, p99 (ms)  video           cores: clients  nodes  result"

func printStep(w io.Writer, s capacity.Step) {
	nodes, verdict := "-", "passed"
	if s.ServerMemory > 0 {
		nodes = fmt.Sprintf("%.2f", s.ServerCores)
	}
	if s.Limit != "" {
		verdict = "failed: " + string(s.Limit)
	}
	fmt.Fprintf(w, "%12d %7.1f %6.2f%%  %11.0f %9.0f  %3.0fp, %4.1f fps %15.2f %6s  %s\n",
		s.Participants, s.Mbit, 100*s.Loss, s.LatencyP50, s.LatencyP99, s.Height, s.FrameRate, s.GeneratorCores, nodes, verdict)
}

// report prints and writes the result, and returns the matching exit code.
func (f *capacityFlags) report(out, live io.Writer, r *capacity.Report) error {
	fmt.Fprintf(live, "\ncapacity  %s\nlimit     %s\n", r.Capacity(), escapeLines(r.Cause()))
	for _, warning := range r.Warnings() {
		fmt.Fprintf(live, "warning   %s\n", warning)
	}
	if f.asJSON {
		if err := json.NewEncoder(out).Encode(r); err != nil {
			return err
		}
	}
	if f.out != "" {
		if err := report.WriteCapacity(f.out, r); err != nil {
			return err
		}
		fmt.Fprintf(live, "plots     %s/capacity.html\n", f.out)
	}
	switch {
	case r.Limit == capacity.Generator || r.Limit == capacity.Interrupted:
		return exitTainted
	case r.Meetings == 0:
		return exitGoalsMissed
	}
	return nil
}
