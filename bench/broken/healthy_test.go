package broken

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"maille/bench/load/report"
	"maille/bench/load/result"
)

var older = flag.String("older", "", "absolute path of the binary to upgrade from; by default that of -maille")

// anyTaint is needed because the cases share the machine.
var anyTaint = "--accept-taint=" + strings.ReplaceAll(result.TaintNames(), " ", "")

func TestMaintenancePasses(t *testing.T) {
	if *binary == "" {
		t.Skip("needs -maille; run make broken-test")
	}
	const scenario = `{ramp: 2s, settle: 3s, duration: 25s, layout: 3x3, frame_rate: 15, chat: 200ms,
  goals: [chat>=100%%], faults: [{at: 5s, do: %s node lyon}], regions: [{name: marseille},
  {name: paris, people: 2, cameras: 1, microphones: 2}, {name: lyon, people: 2, cameras: 1, microphones: 2}]}`
	for verb, args := range map[string][]string{
		"drain": nil, "restart": nil, "upgrade": {"--older", cmp.Or(*older, *binary)},
	} {
		t.Run(verb, func(t *testing.T) {
			t.Parallel()
			summary, output, code := runBench(t, fmt.Sprintf(scenario, verb), append(args, anyTaint)...)
			if code != 0 || summary.Participants.Resumed < 2 {
				t.Errorf("exit code %d after %d resumes:\n%s", code, summary.Participants.Resumed, output)
			}
		})
	}
}

// The cameras are direct: the lines take the participants 1, 4 and 9, and 3 and 6 (see access.Assign).
func TestSimulatedParticipantsAgreeWithChromium(t *testing.T) {
	if *binary == "" {
		t.Skip("needs -maille; run make broken-test")
	}
	summary, output, _ := runBench(t, `{ramp: 2s, settle: 10s, duration: 30s, layout: 3x3,
  regions: [{name: paris, people: 10, cameras: 1, microphones: 1}],
  lines: [{name: lossy, percent: 25, rtt: 60ms, loss_percent: 3, burst: 2},
    {name: narrow, percent: 25, rtt: 60ms, down_mbit: 0.4}],
  probes: [{region: paris, line: lossy}, {region: paris, line: narrow}]}`)
	t.Log(output)
	if len(summary.Probes) != 2 {
		t.Fatal("a probe is missing")
	}
	for _, p := range summary.Probes {
		line := summary.Lines[slices.IndexFunc(summary.Lines, func(l report.Line) bool { return l.Name == p.Line })]
		agree := func(what string, real, simulated, tolerance float64) {
			if math.Abs(real-simulated) > tolerance {
				t.Errorf("%s: %s is %.3f in Chromium, and %.3f in the simulation", p.Line, what, real, simulated)
			}
		}
		agree("the frame rate", p.FPS(), line.FPS, .15*line.FPS)
		agree("the height", float64(p.Height()), float64(line.Height), .15*float64(line.Height))
		agree("frozen video", p.Frozen(), 1-line.Video.Share(), .05)
		agree("missing speech", p.Concealed(), 1-line.Audio.Share(), .05)
		if p.SpeechSamples == 0 || (p.Height() < 270) != (p.Line == "narrow") {
			t.Errorf("the line does not show in %+v", p)
		}
	}
}
