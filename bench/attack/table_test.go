package attack

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// declared returns the top-level identifiers of this package and of the node and relay packages, as "package.name".
func declared(t *testing.T) map[string]bool {
	t.Helper()
	out := make(map[string]bool)
	for _, dir := range []string{"../../node", "../../node/*", "../../node/*/*", "../../relay", "../../relay/*", "."} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range f.Decls {
				switch d := d.(type) {
				case *ast.FuncDecl:
					if d.Recv == nil {
						out[f.Name.Name+"."+d.Name.Name] = true
					}
				case *ast.GenDecl:
					for _, s := range d.Specs {
						switch s := s.(type) {
						case *ast.TypeSpec:
							out[f.Name.Name+"."+s.Name.Name] = true
						case *ast.ValueSpec:
							for _, n := range s.Names {
								out[f.Name.Name+"."+n.Name] = true
							}
						}
					}
				}
			}
		}
	}
	return out
}

var identifier = regexp.MustCompile(`\b[a-z]+\.[A-Za-z]{3,}\b`)

// The list in doc.go matches the code: every identifier in it exists, every attack names a test, and every test in this
// directory is listed.
func TestTableIsTrue(t *testing.T) {
	page, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	known, named := declared(t), make(map[string]bool)
	for item := range strings.Lines(strings.ReplaceAll(string(page), "\n//     ", " ")) {
		if !strings.HasPrefix(item, "//   - ") {
			continue
		}
		if _, tests, _ := strings.Cut(item, "Tests: "); !identifier.MatchString(tests) {
			t.Errorf("an attack has no test: %s", item)
		}
		for _, name := range identifier.FindAllString(item, -1) {
			named[name] = true
			if !known[name] {
				t.Errorf("%s does not exist", name)
			}
		}
	}
	for name := range known {
		test := strings.HasPrefix(name, "attack.Test")
		if test && !named[name] && name != "attack.TestTableIsTrue" && name != "attack.TestNothingDisturbsTheVictims" && name != "attack.TestMain" {
			t.Errorf("%s is not in doc.go", name)
		}
	}
}
