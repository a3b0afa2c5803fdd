package lint

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
)

// Package is a package with its imports.
type Package struct {
	ImportPath string
	// Imports are the direct imports of its non-test files.
	Imports []string
}

// rule restricts the imports of a set of packages. Patterns are import paths; a pattern that ends in "/..." also
// matches all subpackages.
type rule struct {
	from   []string // packages to which the rule applies
	except []string // packages in from to which it does not apply
	// forbid lists packages that must not be imported. A rule can set only instead, which is an allowlist of this
	// module's packages.
	forbid []string
	only   []string
	// deep is true if indirect imports are forbidden, too.
	deep bool
	why  string
}

var (
	// featurePackages use the node only through feature.Deps.
	featurePackages = []string{
		"maille/node/agent/...", "maille/node/audit/...", "maille/node/egress/...", "maille/node/sip/...", "maille/node/turn/...",
		"maille/node/https/...", "maille/node/webhook/...", "maille/node/whip/...", "maille/node/quality/sessions/...",
		"maille/node/files/...", "maille/node/ingress/...", "maille/node/meet/...", "maille/node/quality",
		"maille/node/subtitles/...", "maille/node/transcripts/...", "maille/node/minutes/...", "maille/node/models/...",
	}
	// speechPackages turn speech into text, and that into minutes.
	speechPackages = []string{"maille/node/subtitles/...", "maille/node/transcripts/...", "maille/node/minutes/...", "maille/node/models/..."}
	// corePackages depend on the real mesh, so they cannot run on the fake cluster.
	corePackages = []string{"maille/node/admin", "maille/node/join", "maille/node/auth/keys", "maille/node/rooms", "maille/node/telemetry"}
)

// rules allow imports in one direction only: cmd -> bench/load -> node -> {relay, placement, mesh, proto}.
var rules = []rule{
	{
		from: utilities,
		only: []string{},
		why:  "every layer imports these packages, so they must not import any other of this module",
	},
	{
		from:   []string{"maille/relay/..."},
		forbid: []string{"maille/node/...", "maille/placement/...", "maille/mesh/...", "maille/cmd/...", "maille/bench/..."},
		deep:   true,
		why:    "the media plane must not depend on rooms, users or the cluster, so that it can be built, benchmarked and run on its own",
	},
	{
		from:   []string{"maille/relay/..."},
		forbid: []string{"maille/proto/livekit/...", "maille/proto/mesh/...", "maille/proto/admin/..."},
		deep:   true,
		why:    "the media plane may use only the link protocol's messages, in proto/link",
	},
	{
		from: []string{"maille/relay/..."},
		forbid: []string{
			"google.golang.org/grpc/...", "github.com/hashicorp/raft/...", "github.com/hashicorp/memberlist/...",
			"go.etcd.io/bbolt/...", "go.opentelemetry.io/...",
		},
		deep: true,
		why:  "the packet path must not depend on Raft, gossip, RPC, disk or a metrics library: the data plane never waits for the control plane",
	},
	{
		from:   []string{"maille/relay/..."},
		forbid: []string{"github.com/pion/webrtc/..."},
		deep:   true,
		why:    "tracks must work the same whether a browser or a link feeds them; peer connections belong in node/rtc (pion/rtp and rtcp are fine)",
	},
	{
		from: []string{"maille/placement/policy/...", "maille/placement/state/..."},
		only: []string{"maille/mesh/view", "maille/proto/...", "maille/placement/policy/...", "maille/placement/state/..."},
		why:  "placement decisions and the replicated state must be pure, so that they can be tested on a million seeded views without a cluster",
	},
	{
		from:   []string{"maille/placement/policy/...", "maille/placement/state/..."},
		forbid: []string{"net", "net/http", "os", "github.com/hashicorp/raft/...", "github.com/hashicorp/memberlist/..."},
		why:    "placement decisions and the replicated state must be pure: no sockets, files or consensus libraries",
	},
	{
		from:   []string{"maille/placement/..."},
		forbid: []string{"maille/node/...", "maille/relay/...", "maille/cmd/...", "maille/bench/..."},
		deep:   true,
		why:    "placement decides which nodes serve a room and never handles media; node connects the two",
	},
	{
		from:   []string{"maille/mesh/..."},
		forbid: []string{"maille/node/...", "maille/relay/...", "maille/placement/...", "maille/cmd/...", "maille/bench/..."},
		deep:   true,
		why:    "mesh provides cluster membership to placement and node, and must not depend on its users",
	},
	{
		from: []string{"maille/mesh/view"},
		only: []string{},
		why:  "view defines types that other packages share, so it must not import any package of this module",
	},
	{
		from: []string{"maille/proto/..."},
		only: []string{"maille/proto/..."},
		why:  "proto packages may import only other proto packages",
	},
	{
		from:   []string{"maille/node/..."},
		forbid: []string{"maille/cmd/...", "maille/bench/..."},
		deep:   true,
		why:    "node is embeddable and must not pull the command line or test tools into production",
	},
	{
		from:   []string{"maille/node/..."},
		forbid: []string{"maille/node"},
		why:    "package node wires the parts together; a part gets what it needs from feature.Deps or from its Config",
	},
	{
		from:   []string{"maille/node/cluster/...", "maille/node/store/...", "maille/node/api"},
		forbid: append([]string{"maille/node/feature"}, featurePackages...),
		deep:   true,
		why:    "the cluster layer, the store and the API transport are below the features, which register with them",
	},
	{
		from:   []string{"maille/node/telemetry/..."},
		forbid: []string{"maille/node/feature"}, // which every feature imports
		deep:   true,
		why:    "telemetry must not depend on features, which register their own metrics with feature.Deps.Metrics",
	},
	{
		from:   featurePackages,
		forbid: corePackages,
		why:    "a feature uses the node only through feature.Deps, so that it can be tested on the fake cluster",
	},
	{
		from:   []string{"maille/node/meet/polls/...", "maille/node/meet/council/...", "maille/node/document"},
		forbid: speechPackages,
		deep:   true,
		why:    "votes do not depend on speech recognition; they share only package document with transcripts and minutes",
	},
	{
		from:   []string{"maille/node/transcripts/...", "maille/node/models/..."},
		forbid: []string{"maille/node/subtitles/...", "maille/node/minutes/..."},
		deep:   true,
		why:    "subtitles and minutes build on transcripts and on the models' packages",
	},
	{
		from:   []string{"maille/node/minutes/..."},
		forbid: []string{"maille/node/subtitles/..."},
		deep:   true,
		why:    "minutes are written from stored transcripts, however those were recognised",
	},
	{
		from: []string{"maille/node/egress/statemachine"},
		only: []string{"maille/proto/livekit"},
		why:  "a recording's state machine only decides, so that all of its states can be tested without a recorder or a store",
	},
	{
		from:   []string{"maille/node/egress/plan", "maille/node/egress/statemachine"},
		forbid: []string{"context", "net", "net/http", "os/...", "maille/node/cluster", "maille/node/feature", "maille/node/util/ffmpeg", "maille/node/store"},
		why:    "a recording's plan and state machine must be pure; package egress does the I/O and passes them the results",
	},
	{
		from:   []string{"maille/node/room/..."},
		except: []string{"maille/node/room", "maille/node/room/exchange", "maille/node/room/media", "maille/node/room/data"},
		only: []string{
			"maille/proto/...", "maille/relay", "maille/relay/fifo", "maille/relay/leaky",
			"maille/node/room/...",
		},
		why: "these room packages are pure logic and must be testable without an event loop, a connection or a link",
	},
	{
		from:   []string{"maille/node/rtc/..."},
		except: []string{"maille/node/rtc", "maille/node/rtc/rtpio", "maille/node/rtc/icelite"},
		only:   []string{"maille/relay"},
		why:    "these subpackages of rtc only process text, numbers and times, and must not need a peer connection",
	},
	{
		from: []string{"maille/node/rtc/icelite"},
		only: []string{
			"maille/relay", "maille/relay/fault", "maille/node/limits/rejection", "maille/node/limits/machinesize",
		},
		why: "icelite decides which addresses belong to a client, and must not depend on what is sent to them",
	},
	{
		from: []string{"maille/node/rtc/rtpio"},
		only: []string{"maille/relay/...", "maille/node/limits/rejection", "maille/node/rtc/srtp"},
		why:  "rtpio moves packets between sockets and tracks, and must not depend on signalling, rooms or a peer connection",
	},
	{
		from:   []string{"maille/node/rtc/..."},
		except: []string{"maille/node/rtc"},
		forbid: []string{
			"github.com/pion/webrtc/...", "github.com/pion/ice/...", "github.com/pion/dtls/...", "github.com/pion/sctp/...",
			"github.com/pion/srtp/...", "github.com/pion/interceptor/...",
		},
		why: "code that runs before or after pion must not depend on it, except to parse SDP",
	},
	{
		from: []string{"maille/cmd/...", "maille/bench/load/..."},
		only: []string{
			"maille/cmd/...", "maille/node/...", "maille/relay/...", "maille/placement/...", "maille/mesh/...", "maille/proto/...",
			"maille/bench/load/...", "maille/docs",
		},
		why: "the maille command includes the load tester in bench/load; the rest of bench is only for tests",
	},
	{
		from:   []string{"maille/..."},
		except: []string{"maille/cmd/..."},
		forbid: []string{"maille/cmd/..."},
		why:    "command packages must not be imported",
	},
	{
		from:   []string{"maille/..."},
		except: []string{"maille/node/rtc/...", "maille/bench/..."},
		forbid: []string{"github.com/pion/webrtc/..."},
		why:    "only node/rtc may import pion/webrtc, so that it can be replaced incrementally",
	},
}

// match reports whether path equals pattern or, if pattern ends in "/...", is one of its subpackages.
func match(pattern, path string) bool {
	base, tree := strings.CutSuffix(pattern, "/...")
	if !tree {
		return path == pattern
	}
	rest, ok := strings.CutPrefix(path, base)
	return ok && (rest == "" || rest[0] == '/')
}

func matchAny(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return match(p, path) })
}

// utilities are small packages that any package may import. They live under relay because it is the lowest layer that
// needs them.
var utilities = []string{"maille/relay/backoff", "maille/relay/fault", "maille/relay/leaky"}

func (r rule) forbidden(path string) bool {
	if slices.Contains(utilities, path) {
		return false
	}
	if r.forbid != nil {
		return matchAny(r.forbid, path)
	}
	return match(Module+"/...", path) && !matchAny(r.only, path)
}

// Imports reports imports that violate a rule, each with its import chain and the reason for the rule.
func Imports(pkgs []Package) []string {
	graph := make(map[string][]string, len(pkgs))
	for _, p := range pkgs {
		graph[p.ImportPath] = p.Imports
	}
	var out []string
	for _, p := range pkgs {
		for _, r := range rules {
			if !matchAny(r.from, p.ImportPath) || matchAny(r.except, p.ImportPath) {
				continue
			}
			if chain := r.forbiddenChain(graph, p.ImportPath); chain != nil {
				out = append(out, fmt.Sprintf("%s: %s", strings.Join(chain, " -> "), r.why))
			}
		}
	}
	return out
}

// forbiddenChain returns the shortest import chain from pkg to a forbidden package, or nil.
func (r rule) forbiddenChain(graph map[string][]string, pkg string) []string {
	from := map[string]string{pkg: ""}
	queue := []string{pkg}
	for len(queue) > 0 {
		at := queue[0]
		queue = queue[1:]
		for _, next := range graph[at] {
			if _, seen := from[next]; seen {
				continue
			}
			from[next] = at
			if r.forbidden(next) {
				var chain []string
				for step := next; step != ""; step = from[step] {
					chain = append(chain, step)
				}
				slices.Reverse(chain)
				return chain
			}
			if r.deep {
				queue = append(queue, next)
			}
		}
	}
	return nil
}

// List returns the packages of the module and all packages that they import.
func List(root string) ([]Package, error) {
	// With -e, go list tolerates packages that do not compile. The compiler reports those.
	out, err := goCommand(root, "list", "-e", "-deps", "-json=ImportPath,Imports", "./...")
	if err != nil {
		return nil, err
	}
	var pkgs []Package
	for dec := json.NewDecoder(strings.NewReader(out)); ; {
		var p Package
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return pkgs, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		pkgs = append(pkgs, p)
	}
}

func goCommand(dir string, args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("go %s: %w: %s", args[0], err, exit.Stderr)
	}
	return string(out), err
}
