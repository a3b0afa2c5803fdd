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
	"relay/packet", "relay/codec", "relay/rewrite", "relay/layer", "relay/audio", "relay/bwe",
	"relay/twcc", "relay/allocate",
	"relay/wire", "relay/backoff", "relay/leaky", "placement/policy", "placement/state", "mesh/view", "node/agent/jobplan", "node/config/migrate", "node/sip/dsp", "bench/load/netpath",
	"relay/link/fec", "node/quality/sessions/part", "node/egress/plan", "node/egress/statemachine",
	"node/egress/timeline", "node/meet/names", "node/meet/council/procedure", "node/meet/council/decisionrecord",
	"bench/load/script", "bench/load/ledger",
}

// pureFiles lists such files in other packages.
var pureFiles = []string{
	"relay/track/ring.go", "node/rtc/playoutdelay.go", "node/steering/nearest/choose.go",
	"node/steering/nearest/distance.go", "node/steering/nearest/evidence.go", "node/steering/nearest/explore.go",
	"node/steering/nearest/network.go",
}

// isPure reports whether a file must take the current time as an argument.
func isPure(file string) bool {
	if slices.Contains(pureFiles, file) {
		return true
	}
	dir := path.Dir(file)
	return slices.Contains(pure, dir) || strings.HasPrefix(dir, "node/room/") || strings.HasPrefix(dir, "node/rtc/") && dir != "node/rtc/rtpio" && dir != "node/rtc/icelite"
}

// Clocks reports pure packages that read the clock.
func Clocks(files []Source) ([]string, error) {
	var out []string
	for _, f := range files {
		if path.Ext(f.Path) != ".go" || f.Generated() || strings.HasSuffix(f.Path, "_test.go") || !isPure(f.Path) {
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
