// Command bundler builds the pages' scripts, style sheets and texts into node/web/assets/bundles.
//
// Run it with `make bundles`, or with `make page-dev` while you edit a page. It is a module of its own, so that esbuild
// is not a dependency of the server.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

// outputDir is relative to the repository root, like all paths in this command.
const outputDir = "node/web/assets/bundles"

func main() {
	root := flag.String("root", "../..", "the repository root")
	listen := flag.String("listen", "", "serve the pages from their sources at this address, and write no bundles")
	node := flag.String("node", "http://127.0.0.1:7880", "with -listen, the URL to which other requests are forwarded")
	flag.Parse()
	err := os.Chdir(*root)
	switch {
	case err != nil:
	case *listen != "":
		err = serve(*listen, *node)
	default:
		err = writeBundles()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bundler:", err)
		os.Exit(1)
	}
}

// writeBundles replaces the contents of outputDir, unless a build fails.
func writeBundles() error {
	entries, err := entryPoints()
	if err != nil {
		return err
	}
	files := make(map[string][]byte)
	sources := []string{"deploy/bundler/build.go", "deploy/bundler/go.mod"}
	for name, entry := range entries {
		b, err := build(entry, false)
		if err != nil {
			return err
		}
		files[name], sources = b.body, append(sources, b.sources...)
	}
	if files["sources.sha256"], err = checksums(sources); err != nil {
		return err
	}
	if err := os.RemoveAll(outputDir); err != nil {
		return err
	}
	if err := os.Mkdir(outputDir, 0o755); err != nil {
		return err
	}
	for name, body := range files {
		if err := os.WriteFile(filepath.Join(outputDir, name), body, 0o644); err != nil {
			return err
		}
	}
	return nil
}
