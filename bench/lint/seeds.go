package lint

import (
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
)

const (
	rapid     = `"pgregory.net/rapid"`
	fixedSeed = `"` + Module + `/bench/fixedseed"`
)

// seeded lists the identifiers of the rand packages that tests may use: those that take a seed, and rand.Reader for
// keys and certificates.
var seeded = []string{"New", "NewPCG", "NewChaCha8", "NewSource", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Reader"}

// Draws reports tests whose random inputs differ from run to run.
func Draws(files []Source) ([]string, error) {
	var out []string
	for _, f := range files {
		if !strings.HasSuffix(f.Path, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), f.Path, f.Text, parser.ImportsOnly)
		if err != nil {
			return nil, err
		}
		var imports []string
		for _, imp := range parsed.Imports {
			imports = append(imports, imp.Path.Value)
		}
		if slices.Contains(imports, rapid) && !slices.Contains(imports, fixedSeed) && path.Dir(f.Path) != "bench/fixedseed" {
			out = append(out, f.Path+": imports pgregory.net/rapid without maille/bench/fixedseed: "+
				"its cases differ in each run, so it can fail on an unrelated change; add the import, and use `make explore` to try new cases")
		}
		for _, pkg := range []string{"math/rand", "math/rand/v2", "crypto/rand"} {
			found, err := uses(f, pkg, func(name string) bool { return !slices.Contains(seeded, name) })
			if err != nil {
				return nil, err
			}
			for _, at := range found {
				out = append(out, at+": this random value is not reproducible: use rand.New with a fixed seed")
			}
		}
	}
	return out, nil
}
