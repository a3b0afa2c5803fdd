package broken

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load/report"
	"maille/proto/livekit"
)

// scenario sets no goal about missing media, so the default goals must catch it. Every microphone gets a turn.
const scenario = `{ramp: 1s, settle: 3s, duration: 20s, layout: 3x3, frame_rate: 15, chat: 1s, regions: [
  {name: paris, people: 2, cameras: 1, microphones: 2}, {name: lyon, people: 2, cameras: 1, microphones: 2}]}`

// The exit codes of maille bench run. The cases share the machine, which can taint them.
const exitMissed, exitTainted = 2, 4

func dropping(drop func(packet) bool) fault { return fault{drop: drop} }

// delaying holds back what the participants send, so that the server takes it for no congestion of its own.
func delaying(which func(packet) bool, d time.Duration) fault {
	return fault{delay: func(p packet) time.Duration {
		if p.upstream && which(p) {
			return d
		}
		return 0
	}}
}

// The participants of bridgedScenario are on two servers, and only chat.
const bridgedScenario = `{ramp: 1s, settle: 3s, duration: 10s, chat: 200ms, goals: [participants>=0%], regions: [
  {name: paris, people: 1}, {name: lyon, people: 1}]}`

// In rollCallScenario, half of the microphones are published at their first turn.
const rollCallScenario = `{ramp: 1s, settle: 3s, duration: 12s, layout: audio, roll_call: true, turn: 1s,
  goals: [first_word.subscriber>=95%, turn_latency.p95<1s], regions: [
  {name: paris, people: 2, microphones: 2}, {name: lyon, people: 2, microphones: 2, muted_microphones: 2}]}`

func TestBrokenDeployments(t *testing.T) {
	if *binary == "" {
		t.Skip("needs -maille; run make broken-test")
	}
	first, second := startServer(t, 1), startServer(t, 2)
	const halfway = 14 * time.Second
	for name, tc := range map[string]struct {
		fault
		scenario string
		bridge   func(n int) []time.Duration
		args     []string
		missed   string // the metrics of the missed goals
		named    string // a pattern in the output
	}{
		"healthy": {named: `Served by another region \(2\): "lyon by paris"`},
		"two unconnected servers": {
			args:   []string{"--target", first.url() + "," + second.url()},
			missed: "participants audio video chat",
			named:  `Missing participants.* lyon to paris \(0.00%\), paris to lyon \(0.00%\)`,
		},
		"one-way media": {
			fault: dropping(func(p packet) bool {
				return !p.upstream && p.rtp() && strings.HasPrefix(p.identity, "lyon")
			}),
			missed: "audio video",
			named:  `Missing audio.* paris to lyon \(0.00%\)\. Worst subscribers: lyon-0 \(0.00%\), lyon-1 \(0.00%\)`,
		},
		"one silent speaker": {
			fault:  dropping(func(p packet) bool { return p.upstream && p.audio() && p.identity == "lyon-1" }),
			missed: "audio", named: `Missing audio.* Worst publishers: lyon-1 \(0.00%\)`,
		},
		"one deaf subscriber": {
			fault:  dropping(func(p packet) bool { return !p.upstream && p.audio() && p.identity == "paris-1" }),
			missed: "audio", named: `Missing audio.* Worst subscribers: paris-1 \(0.00%\)`,
		},
		"audio stops for good": {
			fault:  dropping(func(p packet) bool { return p.audio() && p.age > halfway }),
			args:   []string{"--slo", "sound_gap.max<5s"},
			missed: "sound_gap audio", named: `Missing audio`,
		},
		"one camera never arrives": {
			fault:  dropping(func(p packet) bool { return p.upstream && p.video() && p.identity == "paris-0" }),
			missed: "video", named: `Missing video.* Worst publishers: paris-0 \(0.00%\)`,
		},
		"video stuck on the lowest layer": {
			fault: fault{request: func(m *livekit.SignalRequest) {
				if settings := m.GetTrackSetting(); settings != nil {
					settings.Width, settings.Height = 160, 90
				}
			}},
			missed: "resolution", named: `Missing resolution: 0.0 of`,
		},
		"lost chat": {
			fault: dropping(func(p packet) bool {
				return !p.upstream && p.sctp() && p.identity == "lyon-0" && p.age > halfway
			}),
			missed: "chat", named: `Missing chat.* Worst subscribers: lyon-0 \(`,
		},
		"a quarter of the frames": {
			fault: fault{request: func(m *livekit.SignalRequest) {
				if settings := m.GetTrackSetting(); settings != nil {
					settings.Fps = 7
				}
			}},
			args: []string{"--frame-rate", "30"}, missed: "frame_rate", named: `(?s)360p, 7.\d fps.*Video was jerky`,
		},
		"video 5 s late": {
			fault: delaying(packet.video, 5*time.Second), scenario: strings.Replace(scenario, "3s", "15s", 1),
			missed: "timely_video lip_sync", named: `Late video: 0.0 of`,
		},
		"audio 0.8 s late": {
			fault:  delaying(packet.audio, 800*time.Millisecond),
			missed: "timely_audio lip_sync", named: `Late audio: 0.0 of`,
		},
		"audio 3 s late": {
			fault:  delaying(packet.audio, 3*time.Second),
			missed: "audio timely_audio lip_sync", named: `\n\nsymptom  Speech arrived too late`,
		},
		"chat stalls for 13 s": {
			fault: fault{delay: func(p packet) time.Duration {
				if p.sctp() && p.age > 6*time.Second {
					return 19*time.Second - p.age
				}
				return 0
			}},
			missed: "timely_chat", named: `Late chat`,
		},
		"chat over a healthy bridge": {
			bridge: func(int) []time.Duration { return []time.Duration{0} }, named: `met +ordered_chat`,
		},
		"chat arrives twice": {
			bridge: func(int) []time.Duration { return []time.Duration{0, 0} },
			missed: "ordered_chat", named: `ordered_chat>=100%: 50.00%`,
		},
		"chat arrives out of order": {
			bridge: func(n int) []time.Duration { return []time.Duration{time.Duration(n%2) * time.Second} },
			missed: "ordered_chat", named: `twice or out of order`,
		},
		"a healthy roll call": {scenario: rollCallScenario, named: `first_word +36 of 36 `},
		"a listener never subscribes": {
			scenario: rollCallScenario,
			fault: fault{response: func(identity string, m *livekit.SignalResponse) {
				if answer := m.GetAnswer(); answer != nil && identity == "paris-1" { // the packets still arrive
					answer.Sdp = strings.ReplaceAll(answer.Sdp, "a=ssrc:", "a=unknown:")
				}
			}},
			missed: "first_word", named: `Missing first words: 27 of 36.* Worst subscribers: paris-1 \(0.00%\)`,
		},
		"first words arrive after the mute": {
			scenario: rollCallScenario,
			fault: fault{delay: func(p packet) time.Duration {
				if !p.upstream && p.audio() {
					return 1500 * time.Millisecond
				}
				return 0
			}},
			missed: "first_word turn_latency audio timely_audio", named: `Missing first words: 0 of 36`,
		},
		"one room of four": {
			scenario: `{ramp: 2s, settle: 3s, duration: 10s, rooms: 4,
  regions: [{name: paris, people: 2, microphones: 2}]}`,
			fault:  dropping(func(p packet) bool { return p.rtp() && p.identity == "paris-4" }),
			missed: "audio", named: `(?s)audio \S+ missing.*in 1 of 4 rooms, worst in one-room-of-four-3`,
		},
		"a participant missing from one roster": {
			fault: fault{response: func(identity string, m *livekit.SignalResponse) {
				hidden := func(p *livekit.ParticipantInfo) bool {
					return identity == "paris-0" && p.Identity == "lyon-1"
				}
				if update := m.GetUpdate(); update != nil {
					update.Participants = slices.DeleteFunc(update.Participants, hidden)
				}
			}},
			missed: "participants",
			named:  `Missing participants.* subscribers: paris-0 \(66.66%\).* publishers: lyon-1 `,
		},
		"joins succeed only after retries": {
			fault:  fault{refuse: func(age time.Duration) bool { return age < 1200*time.Millisecond }},
			args:   []string{"--slo", "join.p50<1s"},
			missed: "join", named: `Failed join attempts \(\d+\): "HTTP 503`,
		},
		"nobody admits the guests": {
			args:   []string{"--link", first.waitingRoomLink(t), "--slo", "loss<1%"},
			missed: "loss participants audio video chat", named: `Still joining at the end \(4\): "in the waiting room`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := append([]string{"--room", strings.ReplaceAll(name, " ", "-")}, tc.args...)
			if tc.bridge != nil {
				bridgeChat(t, [2]*server{first, second}, args[1], tc.bridge)
				tc.scenario, args = bridgedScenario, append(args, "--target", first.url()+","+second.url())
			}
			if !slices.Contains(args, "--target") {
				args = append(args, "--target", newProxy(t, first, tc.fault))
			}
			summary, output, code := runBench(t, cmp.Or(tc.scenario, scenario), args...)
			var missed []string
			for _, c := range summary.Verdict.Checks {
				if !c.Met {
					missed = append(missed, c.Goal[:strings.IndexAny(c.Goal, ".<>")])
				}
			}
			rightCode := code == exitMissed
			if tc.missed == "" {
				rightCode = code == 0 || code == exitTainted
			}
			got := strings.Join(slices.Compact(missed), " ")
			if !rightCode || got != tc.missed || !regexp.MustCompile(tc.named).MatchString(output) {
				t.Errorf("exit code %d after missing %q; want %q and %s in:\n%s",
					code, got, tc.missed, tc.named, output)
			}
		})
	}
}

// runBench runs a scenario, and returns what it printed after the progress lines.
func runBench(t *testing.T, scenario string, args ...string) (summary report.Summary, output string, code int) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "scenario.yaml")
	if err := os.WriteFile(file, []byte(scenario), 0o600); err != nil {
		t.Fatal(err)
	}
	args = append([]string{"bench", "run", file, "--out", dir, "--api-key", apiKey, "--api-secret", apiSecret}, args...)
	cmd := exec.CommandContext(t.Context(), *binary, args...)
	printed, _ := cmd.CombinedOutput() // the exit code is returned
	b, err := os.ReadFile(filepath.Join(dir, "summary.json"))
	if err == nil {
		err = json.Unmarshal(b, &summary)
	}
	if err != nil {
		t.Fatalf("%v: %s", err, printed)
	}
	_, output, _ = strings.Cut(string(printed), "report.html")
	return summary, output, cmd.ProcessState.ExitCode()
}
