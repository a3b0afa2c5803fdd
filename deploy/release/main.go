// Command release builds what maille is distributed as. The Makefile and the Dockerfile run it in the repository root:
//
//	release [-version VERSION] [-out DIR] [-signing-key FINGERPRINT] ACTION [OS/ARCH...]
//
// The actions are:
//
//	package  an archive for each platform and, with nfpm, a deb and an rpm for Linux
//	release  the same, SHA256SUMS and, with a signing key, its signature
//	image    the binary, licence, notices and SBOM for the container image
//	effects  download the libraries for blur and the noise filter, which the actions above do too
//	check    type-check the code and check the licences, without compiling
//
// Apart from the signature, the output depends only on the commit, the version and the Go release.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"maille/node/util/version"
	"maille/node/web/effects"
)

// options holds the flags.
type options struct{ version, out, signingKey string }

func main() {
	log.SetFlags(0)
	log.SetPrefix("release: ")
	var o options
	flag.StringVar(&o.version, "version", "", "version to use instead of the checkout's")
	flag.StringVar(&o.out, "out", "bin", "output directory")
	flag.StringVar(&o.signingKey, "signing-key", "", "fingerprint of the GnuPG key that signs a release's checksums")
	flag.Parse()
	if flag.NArg() == 0 {
		log.Fatal("specify an action: package, release, image, effects or check")
	}
	if err := run(flag.Arg(0), flag.Args()[1:], o); err != nil {
		log.Fatal(err)
	}
}

func run(action string, names []string, o options) error {
	targets, err := parsePlatforms(names)
	if err != nil {
		return err
	}
	if action == "check" {
		return check(targets)
	}
	if action == "effects" {
		_, err := installEffects(effects.Dir, effects.Libraries)
		return err
	}
	key, err := openSigningKey(o.signingKey)
	if err != nil {
		return err
	}
	checkout, err := version.FromGit(".")
	// A package without its commit's time would sort below its predecessors.
	if err != nil && o.version == "" && action != "image" {
		return fmt.Errorf("cannot identify the commit: %w; outside a clone, specify a version:  make %s VERSION=%s", err, action, version.Release)
	}
	r, err := newRelease(checkout, o.version, o.out)
	if err != nil {
		return err
	}
	if r.effects, err = installEffects(effects.Dir, effects.Libraries); err != nil {
		return err
	}
	switch action {
	case "image":
		return r.writeImageFiles(targets[0])
	case "package", "release":
		sums, err := r.writeAll(targets)
		if err != nil || action == "package" {
			return err
		}
		return writeChecksums(r.out, sums, key)
	}
	return fmt.Errorf("unknown action %q", action)
}

// check finds what would make a release fail, at a fraction of its cost.
func check(targets []platform) error {
	debug.SetGCPercent(400) // almost everything that the checker allocates stays in use
	checker := newTypeChecker()
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, p := range targets {
		g.Go(func() error {
			pkgs, err := p.list(mainPackage, "./...")
			if err == nil {
				last := slices.IndexFunc(pkgs, func(p goPackage) bool { return p.ImportPath == mainPackage })
				_, err = p.thirdParties(pkgs[:last+1])
			}
			if err = errors.Join(err, checker.check(pkgs, p.arch)); err != nil {
				return fmt.Errorf("%s: %w", p, err)
			}
			fmt.Println("ok", p)
			return nil
		})
	}
	return g.Wait()
}

// release is what the files of one release have in common.
type release struct {
	version.Build
	time    time.Time // of every file
	out     string    // directory
	effects []component
}

// versionLimit is the longest version that a node can announce by gossip, in bytes.
const versionLimit = 63

var versionPattern = regexp.MustCompile(`^v[0-9]+\.[0-9]+\.[0-9]+[-+.0-9A-Za-z]*$`)

func newRelease(c version.Checkout, override, out string) (release, error) {
	r := release{Build: c.Build(), time: c.Time.UTC(), out: out}
	if c.Time.IsZero() {
		r.time = time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC) // the earliest time that a zip file can store
	}
	if override != "" {
		r.Version = override
	}
	if !versionPattern.MatchString(r.Version) || len(r.Version) > versionLimit {
		return r, fmt.Errorf("%q is not a semantic version of at most %d characters, such as VERSION=v1.2.3", r.Version, versionLimit)
	}
	return r, nil
}

// writeAll writes the archives and packages, prints their paths, and returns the content of SHA256SUMS.
func (r release) writeAll(targets []platform) (sums []byte, _ error) {
	for _, p := range targets {
		files, err := r.artefacts(p)
		if err == nil {
			err = writeTree(r.out, files)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p, err)
		}
		for _, f := range files {
			sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(f.data), f.path)
			fmt.Println(filepath.Join(r.out, f.path))
		}
	}
	return sums, nil
}

// artefacts returns the archive and the packages of one platform.
func (r release) artefacts(p platform) ([]file, error) {
	c, err := r.contents(p)
	if err != nil {
		return nil, err
	}
	archive, err := r.archive(p, c)
	if err != nil || p.os != "linux" {
		return []file{archive}, err
	}
	packages, err := r.packages(p, c)
	return append(packages, archive), err
}

func (r release) writeImageFiles(p platform) error {
	c, err := r.contents(p)
	if err != nil {
		return err
	}
	return writeTree(r.out, slices.Concat([]file{c.binary}, under("doc", c.licence), under("doc", c.thirdParty...)))
}
