// Command pack builds the release tarball and Debian package from a maille binary. It is run by make package. The
// output is reproducible: the same binary and version always produce the same bytes.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

func main() {
	binary := flag.String("binary", "", "path of the maille binary, built for Linux and -arch")
	arch := flag.String("arch", "", "architecture of the binary, named the same in Go and Debian: amd64 or arm64")
	version := flag.String("version", "", "version that the binary reports")
	root := flag.String("root", ".", "repository root")
	out := flag.String("out", "bin", "output directory")
	flag.Parse()
	if err := pack(*root, *binary, *arch, *version, *out); err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

// versionPattern matches the versions that Go stamps on a build: v1.2.3 for a release, with a timestamp and commit
// appended for builds between releases.
var versionPattern = regexp.MustCompile(`^v[0-9]+\.[0-9]+\.[0-9]+[-+.0-9A-Za-z]*$`)

// pack writes both packages and prints their paths.
func pack(root, binary, arch, version, out string) error {
	if !versionPattern.MatchString(version) {
		return fmt.Errorf("the binary reports version %q because it was not built in a clone of the repository; specify a version with:  make package VERSION=v1.2.3", version)
	}
	for _, p := range []struct {
		name string
		make func(root, binary, arch, version string) ([]byte, error)
	}{
		{fmt.Sprintf("maille-%s-linux-%s.tar.gz", version, arch), tarball},
		{fmt.Sprintf("maille_%s_%s.deb", debianVersion(version), arch), debianPackage},
	} {
		b, err := p.make(root, binary, arch, version)
		if err != nil {
			return err
		}
		path := filepath.Join(out, p.name)
		if err := os.WriteFile(path, b, 0o644); err != nil {
			return err
		}
		fmt.Println(path)
	}
	return nil
}
