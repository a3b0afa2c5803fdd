package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// component is third-party work in the binary.
type component struct {
	kind          string // CycloneDX component type
	name, version string
	purl          string // package URL, if it has one
	sum           string // of a Go module, as in go.sum
	sha256        string // of a downloaded archive
	source        string // URL
	licences      []string
	texts         []file // licences, notices and credits
}

var (
	licenceName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([-._].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents|copyright)(\.txt|\.md)?$`)
)

// licenceHeaders names, for packages whose module has no licence file, the source file that starts with the licence.
var licenceHeaders = map[string]string{"github.com/benburkert/openpgp/aes/keywrap": "keywrap.go"}

// thirdParties returns the components of a binary that consists of pkgs. It fails if the licence of one is unknown.
func (p platform) thirdParties(pkgs []goPackage) ([]component, error) {
	runtime, runtimeErr := p.goRuntime()
	modules, modulesErr := linkedModules(pkgs)
	assets, assetsErr := embeddedAssets(pkgs)
	return slices.Concat([]component{runtime}, modules, assets), errors.Join(runtimeErr, modulesErr, assetsErr)
}

// goRuntime returns Go's runtime and standard library, under the name that vulnerability databases use.
func (p platform) goRuntime() (component, error) {
	out, err := p.goCommand("env", "GOVERSION", "GOROOT")
	if err != nil {
		return component{}, err
	}
	version, root, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	c := component{
		kind: "library", name: "stdlib", version: version, purl: goPURL("stdlib", strings.TrimPrefix(version, "go")),
		source: "https://go.dev/dl/", licences: []string{"BSD-3-Clause"},
	}
	if c.texts, err = readFiles(root, "LICENSE", "PATENTS"); err == nil {
		return c, nil
	}
	// Distributions move these files out of GOROOT. The Go project's vendored modules have the same ones.
	c.texts, err = readFiles(filepath.Join(root, "src/vendor/golang.org/x/net"), "LICENSE", "PATENTS")
	return c, err
}

func goPURL(module, version string) string {
	return "pkg:golang/" + module + "@" + strings.ReplaceAll(version, "+", "%2B")
}

// linkedModules returns the modules that provide pkgs, sorted by path.
func linkedModules(pkgs []goPackage) (out []component, err error) {
	byModule := make(map[string][]goPackage)
	for _, p := range pkgs {
		if p.Module != nil && !p.own() {
			byModule[p.Module.Path] = append(byModule[p.Module.Path], p)
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(byModule)) {
		m := cmp.Or(byModule[name][0].Module.Replace, byModule[name][0].Module)
		c := component{
			kind: "library", name: m.Path, version: m.Version, sum: m.Sum, purl: goPURL(m.Path, m.Version),
			source: "https://pkg.go.dev/" + m.Path + "@" + m.Version,
		}
		for _, p := range byModule[name] {
			if err := c.addLicences(p); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w; remove the dependency, or review its terms and add them in deploy/release", p.ImportPath, err))
				break
			}
		}
		slices.SortFunc(c.texts, func(a, b file) int { return cmp.Compare(a.path, b.path) })
		c.licences = slices.Compact(slices.Sorted(slices.Values(c.licences)))
		out = append(out, c)
	}
	return out, errors.Join(errs...)
}

// addLicences adds the licences and notices that apply to a package of the module c.
func (c *component) addLicences(p goPackage) error {
	paths, err := legalFiles(p)
	if err != nil {
		return err
	}
	isLicence := func(name string) bool { return !noticeName.MatchString(path.Base(name)) }
	if !slices.ContainsFunc(paths, isLicence) {
		return errors.New("no licence file")
	}
	added := func(name string) bool {
		return slices.ContainsFunc(c.texts, func(f file) bool { return f.path == name })
	}
	files, err := readFiles(p.Module.Dir, slices.DeleteFunc(paths, added)...)
	if err != nil {
		return err
	}
	for _, f := range files {
		if path.Ext(f.path) == ".go" {
			f.data, _, _ = bytes.Cut(f.data, []byte("\npackage "))
		}
		if isLicence(f.path) {
			ids, err := identify(f.data)
			if err != nil {
				return fmt.Errorf("%s: %w", f.path, err)
			}
			c.licences = append(c.licences, ids...)
		}
		c.texts = append(c.texts, f)
	}
	return nil
}

// legalFiles returns the paths, within the module, of the licences and notices in a package's directory and above it.
func legalFiles(p goPackage) (paths []string, err error) {
	dir := path.Clean("." + strings.TrimPrefix(p.ImportPath, p.Module.Path))
	if name, ok := licenceHeaders[p.ImportPath]; ok {
		paths = append(paths, path.Join(dir, name))
	}
	for ; ; dir = path.Dir(dir) {
		entries, err := os.ReadDir(filepath.Join(p.Module.Dir, dir))
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			name := e.Name()
			switch {
			case e.IsDir() && name == "LICENSES": // the layout of reuse.software
				texts, _ := fs.Glob(os.DirFS(p.Module.Dir), path.Join(dir, name, "*")) // fails only for a malformed pattern
				paths = append(paths, texts...)
			case !e.IsDir() && path.Ext(name) != ".go" && (licenceName.MatchString(name) || noticeName.MatchString(name)):
				paths = append(paths, path.Join(dir, name))
			}
		}
		if dir == "." {
			return paths, nil
		}
	}
}
