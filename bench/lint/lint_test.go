package lint

import (
	"os"
	"strings"
	"sync"
	"testing"
)

// root returns the module's root directory.
func root(t *testing.T) string {
	t.Helper()
	dir, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func tree(t *testing.T) []Source {
	t.Helper()
	files, err := Tree(root(t))
	if err != nil {
		t.Fatal(err)
	}
	// If the directory walk found no files, every check would pass trivially.
	if len(files) < 10 {
		t.Fatalf("found only %d files under %s", len(files), root(t))
	}
	return files
}

// packages lists the module's packages once for all tests, because go list takes a second.
var packages = sync.OnceValues(func() ([]Package, error) {
	dir, err := Root()
	if err != nil {
		return nil, err
	}
	return List(dir)
})

func report(t *testing.T, violations []string, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range violations {
		t.Error(c)
	}
}

// expect checks that there is exactly one violation for each wanted substring, in any order.
func expect(t *testing.T, violations []string, want ...string) {
	t.Helper()
	if len(violations) != len(want) {
		t.Errorf("%d violations, want %d:\n%s", len(violations), len(want), strings.Join(violations, "\n"))
	}
	for _, w := range want {
		if !strings.Contains(strings.Join(violations, "\n"), w) {
			t.Errorf("no violation with %q in:\n%s", w, strings.Join(violations, "\n"))
		}
	}
}

func TestRepositoryImports(t *testing.T) {
	pkgs, err := packages()
	report(t, Imports(pkgs), err)
	seen := false
	for _, p := range pkgs {
		seen = seen || p.ImportPath == Module+"/relay"
	}
	if !seen {
		t.Error("go list does not see maille/relay, so the rules ran on nothing")
	}
}

func TestImportViolations(t *testing.T) {
	for name, tc := range map[string]struct {
		pkgs []Package
		want []string
	}{
		"allowed": {pkgs: []Package{
			{"maille/cmd/maille", []string{"maille/node"}},
			{"maille/node", []string{"maille/relay/link", "maille/placement", "maille/mesh/gossip", "maille/proto/livekit", "maille/node/rtc"}},
			{"maille/node/rtc", []string{"github.com/pion/webrtc/v4", "maille/relay/track"}},
			{"maille/relay/link", []string{"maille/proto/link", "maille/relay", "github.com/pion/rtp"}},
			{"maille/placement", []string{"maille/placement/policy", "maille/mesh/view", "github.com/hashicorp/raft"}},
			{"maille/placement/policy", []string{"maille/placement/state", "maille/mesh/view", "maille/proto/mesh"}},
			{"maille/bench/load/client", []string{"github.com/pion/webrtc/v4", "maille/node"}},
		}},
		"relay reaches node through another": {
			pkgs: []Package{{"maille/relay/link", []string{"maille/relay/x"}}, {"maille/relay/x", []string{"maille/node/config"}}},
			want: []string{
				"maille/relay/link -> maille/relay/x -> maille/node/config: the media plane must not depend on rooms",
				"maille/relay/x -> maille/node/config: the media plane must not depend on rooms",
			},
		},
		"relay reaches raft in a foreign module": {
			pkgs: []Package{{"maille/relay", []string{"example.com/a"}}, {"example.com/a", []string{"github.com/hashicorp/raft"}}},
			want: []string{"maille/relay -> example.com/a -> github.com/hashicorp/raft: the packet path must not depend on Raft"},
		},
		"relay uses grpc":            {pkgs: []Package{{"maille/relay/link", []string{"google.golang.org/grpc/codes"}}}, want: []string{"the packet path must not depend on"}},
		"relay uses client messages": {pkgs: []Package{{"maille/relay/link", []string{"maille/proto/livekit"}}}, want: []string{"proto/link"}},
		"relay uses webrtc": {
			pkgs: []Package{{"maille/relay/track", []string{"github.com/pion/webrtc/v4"}}},
			want: []string{"tracks must work the same", "only node/rtc may import"},
		},
		"policy uses gossip":           {pkgs: []Package{{"maille/placement/policy", []string{"maille/mesh/gossip"}}}, want: []string{"million seeded views"}},
		"state opens files":            {pkgs: []Package{{"maille/placement/state", []string{"os"}}}, want: []string{"no sockets, files"}},
		"placement touches media":      {pkgs: []Package{{"maille/placement", []string{"maille/relay"}}}, want: []string{"never handles media"}},
		"mesh knows placement":         {pkgs: []Package{{"maille/mesh/rpc", []string{"maille/placement/state"}}}, want: []string{"must not depend on its users"}},
		"view depends on something":    {pkgs: []Package{{"maille/mesh/view", []string{"maille/proto/mesh"}}}, want: []string{"view defines types"}},
		"messages depend on code":      {pkgs: []Package{{"maille/proto/mesh", []string{"maille/mesh/view"}}}, want: []string{"only other proto packages"}},
		"node takes test tools":        {pkgs: []Package{{"maille/node", []string{"maille/bench/sim"}}}, want: []string{"test tools into production"}},
		"the command ships test tools": {pkgs: []Package{{"maille/cmd/maille", []string{"maille/bench/sim"}}}, want: []string{"the rest of bench is only for tests"}},
		"a feature imports node":       {pkgs: []Package{{"maille/node/sip", []string{"maille/node"}}}, want: []string{"wires the parts together"}},
		"a feature imports rooms":      {pkgs: []Package{{"maille/node/sip", []string{"maille/node/rooms"}}}, want: []string{"only through feature.Deps"}},
		"cluster imports a feature":    {pkgs: []Package{{"maille/node/cluster", []string{"maille/node/egress"}}}, want: []string{"below the features"}},
		"plan runs a program":          {pkgs: []Package{{"maille/node/egress/plan", []string{"os/exec"}}}, want: []string{"egress does the I/O"}},
		"lifecycle stores chunks":      {pkgs: []Package{{"maille/node/egress/statemachine", []string{"maille/node/egress/storage"}}}, want: []string{"only decides"}},
		"roster imports rtc":           {pkgs: []Package{{"maille/node/room/roster", []string{"maille/node/rtc"}}}, want: []string{"without an event loop"}},
		"sdp imports ICE":              {pkgs: []Package{{"maille/node/rtc/sdp", []string{"github.com/pion/sdp/v3", "github.com/pion/ice/v4"}}}, want: []string{"pion/ice/v4: code that runs before or after"}},
		"bench imports the command":    {pkgs: []Package{{"maille/bench/x", []string{"maille/cmd/maille"}}}, want: []string{"command packages must not be imported"}},
		"webrtc outside node/rtc":      {pkgs: []Package{{"maille/node/room", []string{"github.com/pion/webrtc/v4"}}}, want: []string{"only node/rtc may import pion/webrtc"}},
		"a name that only looks alike": {pkgs: []Package{{"maille/relay", []string{"maille/nodes", "github.com/hashicorp/rafting"}}}},
	} {
		t.Run(name, func(t *testing.T) { expect(t, Imports(tc.pkgs), tc.want...) })
	}
}

func TestTopLevel(t *testing.T) {
	entries, err := os.ReadDir(root(t))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	report(t, TopLevel(names), nil)

	expect(t, TopLevel([]string{"cmd", "pkg", "go.mod", "maille", "bin"}), "pkg: not a top-level", "maille: not a top-level")
}

func TestPackageNames(t *testing.T) {
	pkgs, err := packages()
	report(t, PackageNames(pkgs), err)

	expect(t, PackageNames([]Package{{"path", nil}, {"maille/proto/path", nil}, {"maille/a/path", nil}, {"maille/b/path", nil}}),
		"maille/b/path: same name as maille/a/path")
}

func TestPackageComments(t *testing.T) {
	violations, err := Docs(tree(t))
	report(t, violations, err)

	violations, err = Docs([]Source{
		{"a/a.go", "// Package a is said.\npackage a\n"},
		{"a/more.go", "package a\n"},
		{"b/b.go", "// Not a sentence about the package.\npackage b\n"},
		{"b/b_test.go", "// Package b is said in a test only.\npackage b\n"},
		{"c/main.go", "// Command c runs.\npackage main\n"},
		{"d/main.go", "// Package main says nothing.\npackage main\n"},
		{"e/e.pb.go", "// Code generated by protoc-gen-go. DO NOT EDIT.\n\npackage e\n"},
		{"e/e.proto", "// Messages of e.\nsyntax = \"proto3\";\n"},
		{"f/f.pb.go", "// Code generated by protoc-gen-go. DO NOT EDIT.\n\npackage f\n"},
		{"f/f.proto", "syntax = \"proto3\";\n"},
	})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, violations, "b: no package comment", "d: no package comment", "f: no package comment")
}

func TestClocks(t *testing.T) {
	violations, err := Clocks(tree(t))
	report(t, violations, err)

	violations, err = Clocks([]Source{
		{"relay/codec/a_test.go", "package a\nimport \"time\"\nfunc f() { time.Sleep(1); _ = time.Now() }\n"},
		{"node/a.go", "package a\nimport \"time\"\nfunc f() { time.Sleep(1) }\n"},
		{"relay/codec/c.go", "package a\nfunc f() { time.Sleep(1) }\nvar time sleeper\n"},
		{"relay/codec/a.go", "package codec\nimport clock \"time\"\nvar _ = clock.Now\n"},
		{"node/room/a.go", "package room\nimport \"time\"\nvar _ = time.Now\n"},
		{"node/room/roster/a.go", "package roster\nimport \"time\"\nvar _ = time.Now\n"},
		{"relay/codec/b.go", "package codec\nimport \"time\"\nconst d = time.Second\n"},
	})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, violations, "relay/codec/a.go:3:9: time.Now: pass the time as an argument",
		"node/room/roster/a.go:3:9: time.Now: pass the time as an argument")
}

func TestFixedSeeds(t *testing.T) {
	violations, err := Draws(tree(t))
	report(t, violations, err)

	violations, err = Draws([]Source{
		{"a/a_test.go", "package a\nimport \"pgregory.net/rapid\"\nvar _ = rapid.Check\n"},
		{"a/b_test.go", "package a\nimport (\n\"pgregory.net/rapid\"\n_ \"maille/bench/fixedseed\"\n)\nvar _ = rapid.Check\n"},
		{"a/c_test.go", "package a\nimport \"math/rand/v2\"\nvar _ = rand.IntN(3)\nvar _ = rand.New(rand.NewPCG(1, 2))\n"},
		{"a/d_test.go", "package a\nimport \"crypto/rand\"\nvar _ = rand.Reader\nvar _, _ = rand.Read(nil)\n"},
		{"a/a.go", "package a\nimport \"math/rand/v2\"\nvar _ = rand.IntN(3)\n"},
	})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, violations, "a/a_test.go: imports pgregory.net/rapid without maille/bench/fixedseed",
		"a/c_test.go:3:9: rand.IntN: ", "a/d_test.go:4:12: rand.Read: ")
}

func TestNames(t *testing.T) {
	violations, err := Names(tree(t))
	report(t, violations, err)

	violations, err = Names([]Source{
		{"a/doc.go", "// Package a is run.go: text.\n//\n//  1. run.go: Loop.Run\n//  2. run.go: Loop.Gone\n//\n//   - b/b.go: Stop\n//   - b/b.go: Run\npackage a\n"},
		{"a/run.go", "package a\nfunc (l *Loop[T]) Run() {}\n"},
		{"b/b.go", "package b\nfunc Stop() {}\n"},
	})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, violations, "a/doc.go: no such function: run.go: Loop.Gone", "a/doc.go: no such function: b/b.go: Run")
}
