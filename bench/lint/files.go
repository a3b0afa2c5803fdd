package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Docs reports packages without a package comment. The comment must begin with "Package name", or with "Command name"
// in a main package. If all files are generated, the .proto file must begin with a comment instead.
func Docs(files []Source) ([]string, error) {
	type pkg struct {
		name       string
		documented bool
		generated  bool
	}
	pkgs := make(map[string]*pkg)
	protos := make(map[string]bool)
	for _, f := range files {
		dir := path.Dir(f.Path)
		if path.Ext(f.Path) == ".proto" && strings.HasPrefix(f.Text, "//") {
			protos[dir] = true
		}
		if path.Ext(f.Path) != ".go" || strings.HasSuffix(f.Path, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), f.Path, f.Text, parser.ParseComments|parser.PackageClauseOnly)
		if err != nil {
			return nil, err
		}
		p := pkgs[dir]
		if p == nil {
			p = &pkg{name: parsed.Name.Name, generated: true}
			pkgs[dir] = p
		}
		p.generated = p.generated && f.Generated()
		doc := parsed.Doc.Text()
		if p.name == "main" {
			p.documented = p.documented || strings.HasPrefix(doc, "Command "+path.Base(dir)+" ")
		} else {
			p.documented = p.documented || strings.HasPrefix(doc, "Package "+p.name+" ")
		}
	}
	var out []string
	for dir, p := range pkgs {
		if !p.documented && !(p.generated && protos[dir]) {
			out = append(out, dir+`: no package comment: add one that begins with "Package name" and states the package's purpose`)
		}
	}
	slices.Sort(out)
	return out, nil
}

// clockCalls are the functions of package time that read or wait for the real clock.
var clockCalls = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

// pure lists the directories of packages that must take the current time as an argument.
var pure = []string{
	"bench/load/ledger", "bench/load/netpath", "bench/load/script", "bench/load/sizing",
	"bench/robustness/schedule", "bench/speech/score",
	"mesh/view",
	"node/agent/jobplan",
	"node/config/migrate",
	"node/egress/graphics", "node/egress/plan", "node/egress/statemachine", "node/egress/timeline",
	"node/ingress/mp4", "node/ingress/pace", "node/ingress/ts",
	"node/meet/calendar", "node/meet/council/decisionrecord", "node/meet/council/procedure", "node/meet/names",
	"node/quality/sessions/part",
	"node/sip/dsp", "node/sip/number",
	"node/steering/nearest/estimate",
	"node/subtitles/agreement", "node/subtitles/crosstalk", "node/subtitles/speechqueue",
	"node/transcripts/voiceprint",
	"placement/policy", "placement/state",
	"relay/allocate", "relay/audio", "relay/backoff", "relay/bwe", "relay/codec", "relay/layer", "relay/leaky",
	"relay/link/fec", "relay/packet", "relay/rewrite", "relay/ring", "relay/twcc", "relay/wire",
}

// isPure reports whether the package in dir must take the current time as an argument.
func isPure(dir string) bool {
	if strings.HasPrefix(dir, "node/rtc/") {
		return dir != "node/rtc/rtpio" && dir != "node/rtc/icelite"
	}
	return strings.HasPrefix(dir, "node/room/") || slices.Contains(pure, dir)
}

// Clocks reports pure packages that read the clock.
func Clocks(files []Source) ([]string, error) {
	var out []string
	for _, f := range files {
		if !isProductionGo(f) || !isPure(path.Dir(f.Path)) {
			continue
		}
		found, err := uses(f, "time", func(name string) bool { return slices.Contains(clockCalls, name) })
		if err != nil {
			return nil, err
		}
		for _, at := range found {
			out = append(out, at+": pass the time as an argument in this package, so that tests and simulations control the clock")
		}
	}
	return out, nil
}

// uses returns the positions at which a file refers to an identifier from the imported package pkg. Only identifiers
// for which named returns true are included.
func uses(f Source, pkg string, named func(name string) bool) ([]string, error) {
	fset := token.NewFileSet()
	parsed, err := parser.ParseFile(fset, f.Path, f.Text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	local, base := "", path.Base(strings.TrimSuffix(pkg, "/v2"))
	for _, imp := range parsed.Imports {
		if imp.Path.Value != strconv.Quote(pkg) {
			continue
		}
		if local = base; imp.Name != nil {
			local = imp.Name.Name
		}
	}
	if local == "" {
		return nil, nil
	}
	var out []string
	ast.Inspect(parsed, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok || !named(sel.Sel.Name) {
			return true
		}
		if id, ok := sel.X.(*ast.Ident); ok && id.Name == local {
			out = append(out, fmt.Sprintf("%s: %s.%s", fset.Position(sel.Pos()), base, sel.Sel.Name))
		}
		return true
	})
	return out, nil
}
