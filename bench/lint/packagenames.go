package lint

import (
	"fmt"
	"path"
)

// PackageNames reports packages of this module that have the same name. Those in proto are named after their users, and
// imported with a suffix.
func PackageNames(pkgs []Package) (out []string) {
	first := make(map[string]string)
	for _, p := range pkgs {
		if !match(Module+"/...", p.ImportPath) || match(Module+"/proto/...", p.ImportPath) {
			continue
		}
		if name := path.Base(p.ImportPath); first[name] == "" {
			first[name] = p.ImportPath
		} else {
			out = append(out, fmt.Sprintf("%s: same name as %s; rename one, so that an identifier shows its package", p.ImportPath, first[name]))
		}
	}
	return out
}
