package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
)

// step matches a list item in a package comment that begins with a function reference, such as "1. track/track.go:
// Track.Push". The file path is relative to the package or to the repository root.
var step = regexp.MustCompile(`(?m)^\s*(?:\d+\.|-)\s+([\w/]+\.go):\s+((?:\w+\.)?\w+)`)

// Names reports functions that a doc.go lists but that do not exist in the named file.
func Names(files []Source) ([]string, error) {
	declared := make(map[string]bool) // "file.go: Type.Method"
	parsed := make(map[string]*ast.File)
	for _, f := range files {
		if path.Ext(f.Path) != ".go" || f.Generated() {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), f.Path, f.Text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed[f.Path] = file
		for _, d := range file.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok {
				declared[f.Path+": "+receiver(fn)+fn.Name.Name] = true
			}
		}
	}
	var out []string
	for _, f := range files {
		file := parsed[f.Path]
		if file == nil {
			continue
		}
		if path.Base(f.Path) == "doc.go" {
			for _, found := range step.FindAllStringSubmatch(file.Doc.Text(), -1) {
				name := found[1] + ": " + found[2]
				if !declared[name] && !declared[path.Join(path.Dir(f.Path), name)] {
					out = append(out, fmt.Sprintf("%s: no such function: %s", f.Path, name))
				}
			}
		}
	}
	return out, nil
}

// receiver returns a method's receiver type followed by a dot, without any pointer or type parameters.
func receiver(fn *ast.FuncDecl) string {
	if fn.Recv == nil {
		return ""
	}
	t := fn.Recv.List[0].Type
	for {
		switch x := t.(type) {
		case *ast.StarExpr:
			t = x.X
		case *ast.IndexExpr:
			t = x.X
		case *ast.IndexListExpr:
			t = x.X
		case *ast.Ident:
			return x.Name + "."
		default:
			return ""
		}
	}
}
