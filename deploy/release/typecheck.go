package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"sync"
)

// typeChecker checks packages from source, and skips the function bodies of dependencies. It takes seconds for a
// platform, whereas go build and go vet take minutes on an empty build cache.
type typeChecker struct {
	fset *token.FileSet

	mu    sync.Mutex           // guards files
	files map[string]*ast.File // by path; the platforms share most files
}

func newTypeChecker() *typeChecker {
	return &typeChecker{fset: token.NewFileSet(), files: make(map[string]*ast.File)}
}

type importerFunc func(path string) (*types.Package, error)

func (f importerFunc) Import(path string) (*types.Package, error) { return f(path) }

// check returns all type errors. pkgs must be in dependency order.
func (c *typeChecker) check(pkgs []goPackage, arch string) error {
	var errs []error
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for _, p := range pkgs {
		if p.ImportPath == "unsafe" {
			continue
		}
		files, err := c.parse(p)
		if err != nil {
			return err
		}
		config := types.Config{
			IgnoreFuncBodies: !p.own(),
			Sizes:            types.SizesFor("gc", arch),
			Error:            func(err error) { errs = append(errs, err) },
			Importer: importerFunc(func(path string) (*types.Package, error) {
				if imported := checked[cmp.Or(p.ImportMap[path], path)]; imported != nil {
					return imported, nil
				}
				return nil, fmt.Errorf("go list did not report %s", path)
			}),
		}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, c.fset, files, nil) // config.Error receives the errors
	}
	return errors.Join(errs...)
}

func (c *typeChecker) parse(p goPackage) (files []*ast.File, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		f := c.files[path]
		if f == nil {
			if f, err = parser.ParseFile(c.fset, path, nil, parser.SkipObjectResolution); err != nil {
				return nil, err
			}
			for _, decl := range f.Decls {
				if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil && !p.own() {
					fn.Body.List = nil // spares memory and garbage collection
				}
			}
			c.files[path] = f
		}
		files = append(files, f)
	}
	return files, nil
}
