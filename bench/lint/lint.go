// Package lint checks the repository's rules: allowed imports, package comments, no clock in pure packages, fixed
// seeds in tests, and valid function references and links in the documentation.
//
// Each check is a function that returns a list of violations, so that the tests can also verify that it detects
// mistakes.
package lint

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Module is the module path of this repository.
const Module = "maille"

// Source is a file in the repository.
type Source struct {
	// Path is slash-separated and relative to the repository root.
	Path string
	Text string
}

// Generated reports whether the file has Go's standard marker for generated code (https://go.dev/s/generatedcode).
func (s Source) Generated() bool {
	for line := range strings.Lines(s.Text) {
		line = strings.TrimRight(line, "\r\n")
		if strings.HasPrefix(line, "// Code generated ") && strings.HasSuffix(line, " DO NOT EDIT.") {
			return true
		}
		if strings.HasPrefix(line, "package ") {
			return false
		}
	}
	return false
}

// sourceExtensions is the set of source code file extensions.
var sourceExtensions = map[string]bool{
	".go": true, ".proto": true, ".js": true, ".mjs": true, ".html": true, ".css": true, ".sh": true,
}

// Root returns the nearest directory, at or above the working directory, that contains go.mod.
func Root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		up := filepath.Dir(dir)
		if up == dir {
			return "", fmt.Errorf("no go.mod above the working directory")
		}
		dir = up
	}
}

// Tree reads all source files below root, except test data, CI scripts, bundles and those that git ignores.
func Tree(root string) ([]Source, error) {
	return read(root, func(path string) bool {
		return sourceExtensions[filepath.Ext(path)] && !strings.HasPrefix(path, ".") &&
			!strings.Contains(path, "/testdata/") && !strings.HasPrefix(path, "node/web/assets/bundles/")
	})
}

// Pages reads all Markdown files below root.
func Pages(root string) ([]Source, error) {
	return read(root, func(path string) bool { return filepath.Ext(path) == ".md" })
}

func read(root string, wanted func(path string) bool) ([]Source, error) {
	var out []Source
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		if d.IsDir() {
			_, known := topLevel[rel]
			if hidden := rel != "." && strings.HasPrefix(d.Name(), "."); hidden && !known || d.Name() == "node_modules" || d.Name() == "venv" || untracked[rel] {
				return fs.SkipDir
			}
			return nil
		}
		if !wanted(rel) {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		out = append(out, Source{Path: rel, Text: string(text)})
		return nil
	})
	return out, err
}

// untracked is the set of directories listed in .gitignore.
var untracked = map[string]bool{"bin": true, "data": true, "bench/out": true, "bench/e2e/venv": true, ".git": true}

// topLevel maps the files and directories that are allowed in the repository root to their purpose.
var topLevel = map[string]string{
	"cmd": "the maille command", "node": "the server process", "mesh": "cluster membership", "relay": "the media plane",
	"placement": "room placement", "proto": "protocol messages", "bench": "system and load tests", "deploy": "deployment",
	"docs":   "documentation",
	"go.mod": "", "go.sum": "", "README.md": "", "LICENSE": "", "CONTRIBUTING.md": "", "SECURITY.md": "", "Makefile": "",
	".gitignore": "", ".gitattributes": "", ".python-version": "", ".ci": "", ".github": "",
}

// TopLevel reports entries of the repository root that are not listed in topLevel.
func TopLevel(names []string) []string {
	var out []string
	for _, name := range names {
		if _, ok := topLevel[name]; ok || untracked[name] ||
			strings.HasSuffix(name, ".test") || strings.HasSuffix(name, ".prof") {
			continue
		}
		out = append(out, name+": not a top-level entry of this repository; move it into the appropriate directory, "+
			"so that the directory layout reflects the architecture")
	}
	return out
}
