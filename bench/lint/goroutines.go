package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"strings"
)

var (
	// supervised are the packages that run in a node's process.
	supervised = []string{"cmd/...", "mesh/...", "node/...", "placement/...", "relay/..."}
	// unsupervised are the exceptions: the helper itself, and a fake for tests.
	unsupervised = []string{"relay/fault", "node/cluster/clustertest"}
	// mayRecover turn the panics with which Raft and bbolt report a damaged file into errors.
	mayRecover = []string{"placement/consensus"}
)

// Goroutines reports code that starts a goroutine, or recovers from a panic, without package relay/fault. It allows
// context.AfterFunc, which is for cancelling and closing.
func Goroutines(files []Source) ([]string, error) {
	const why = "use relay/fault, so that it is decided what a panic takes down, and the panic is logged and counted"
	var out []string
	for _, f := range files {
		dir := path.Dir(f.Path)
		if path.Ext(f.Path) != ".go" || strings.HasSuffix(f.Path, "_test.go") || !matchAny(supervised, dir) || matchAny(unsupervised, dir) {
			continue
		}
		fset := token.NewFileSet()
		parsed, err := parser.ParseFile(fset, f.Path, f.Text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if what := unsupervisedUse(n); what != "" && (what != "recover" || !matchAny(mayRecover, dir)) {
				out = append(out, fmt.Sprintf("%s: %s: %s", fset.Position(n.Pos()), what, why))
			}
			return true
		})
	}
	return out, nil
}

func unsupervisedUse(n ast.Node) string {
	if _, ok := n.(*ast.GoStmt); ok {
		return "go statement"
	}
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return ""
	}
	switch fn := call.Fun.(type) {
	case *ast.Ident:
		if fn.Name == "recover" {
			return "recover"
		}
	case *ast.SelectorExpr:
		if fn.Sel.Name == "Go" && len(call.Args) == 1 { // fault.Unit.Go has two arguments
			return "WaitGroup.Go"
		}
		if pkg, ok := fn.X.(*ast.Ident); ok && pkg.Name == "time" && fn.Sel.Name == "AfterFunc" {
			return "time.AfterFunc"
		}
	}
	return ""
}
