package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"maille/node/util/version"
)

const mainPackage = "maille/cmd/maille"

// platform is a GOOS and a GOARCH.
type platform struct{ os, arch string }

// platforms are those of a release. docs/releases.md says what each is for.
var platforms = []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"}}

func (p platform) String() string { return p.os + "/" + p.arch }

// parsePlatforms returns all platforms if names is empty.
func parsePlatforms(names []string) (out []platform, err error) {
	if len(names) == 0 {
		return platforms, nil
	}
	for _, name := range names {
		system, arch, _ := strings.Cut(name, "/")
		if system == "" || arch == "" {
			return nil, fmt.Errorf("%q is not a platform, such as linux/amd64", name)
		}
		out = append(out, platform{system, arch})
	}
	return out, nil
}

// goCommand runs go for the platform, without the user's settings that would change the binary. GOFLAGS has a value
// because an empty variable does not override go env -w.
func (p platform) goCommand(args ...string) ([]byte, error) {
	return output(exec.Command("go", args...), "GOOS="+p.os, "GOARCH="+p.arch, "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false",
		"GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOFIPS140=off", "GOWORK=off")
}

// output runs a command with additional environment variables, and returns its standard output.
func output(cmd *exec.Cmd, env ...string) ([]byte, error) {
	cmd.Env, cmd.Stderr = append(cmd.Environ(), env...), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return out, nil
}

// compile builds the binary, and leaves a copy in bin. The linker sets the version, because Go's own record of the
// commit depends on the kind of checkout and on the tags that it has fetched.
func (p platform) compile(b version.Build) (file, error) {
	name, path, profile := "maille", "bin/maille-"+p.os+"-"+p.arch, "off"
	switch p.os {
	case "linux":
		path, profile = "bin/maille-"+p.arch, "cmd/maille/node.pgo" // the profile is of Linux's packet path
	case "windows":
		name += ".exe"
	}
	link := fmt.Sprintf("-s -X maille/node/util/version.linkedVersion=%s -X maille/node/util/version.linkedCommit=%s", b.Version, b.Commit)
	if _, err := p.goCommand("build", "-trimpath", "-pgo="+profile, "-ldflags="+link, "-o", path, mainPackage); err != nil {
		return file{}, err
	}
	data, err := os.ReadFile(path)
	return file{path: name, data: data, executable: true}, err
}

// goPackage is a package as go list describes it.
type goPackage struct {
	ImportPath, Dir     string
	GoFiles, EmbedFiles []string
	ImportMap           map[string]string
	Module              *goModule // nil in the standard library
}

type goModule struct {
	Path, Version, Dir, Sum string
	Main                    bool
	Replace                 *goModule
}

// own reports whether the package is in this repository.
func (p goPackage) own() bool { return p.Module != nil && p.Module.Main }

// list returns the packages that match the patterns and their dependencies, in depth-first post-order.
func (p platform) list(patterns ...string) ([]goPackage, error) {
	out, err := p.goCommand(append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,EmbedFiles,ImportMap,Module"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	var pkgs []goPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var pkg goPackage
		if err := d.Decode(&pkg); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		pkgs = append(pkgs, pkg)
	}
	return pkgs, nil
}
