// Package house checks the repository's rules: allowed imports, package comments, no clock in pure
// packages, fixed seeds in tests, and valid function references and links in the documentation.
//
// Each check is a function that returns complaints, so that the tests can also show that it finds
// mistakes.
package house

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Module is the module path of this repository.
const Module = "maille"

// Source is one file of the tree.
type Source struct {
	// Path is relative to the root, with slashes.
	Path string
	Text string
}

// Generated reports whether a tool wrote the file (the marker is Go's own:
// https://go.dev/s/generatedcode).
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

// written are the extensions of files that people write.
var written = map[string]bool{
	".go": true, ".proto": true, ".js": true, ".mjs": true, ".html": true, ".css": true, ".sh": true,
}

// Root finds the directory of go.mod at or above the working directory.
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

// Tree reads all code below root that people write, except what git ignores.
func Tree(root string) ([]Source, error) {
	return read(root, func(ext string) bool { return written[ext] })
}

// Pages reads all Markdown files below root.
func Pages(root string) ([]Source, error) {
	return read(root, func(ext string) bool { return ext == ".md" })
}

func read(root string, wanted func(ext string) bool) ([]Source, error) {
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
			if d.Name() == "node_modules" || d.Name() == "testdata" || untracked[rel] ||
				(rel != "." && strings.HasPrefix(d.Name(), ".")) {
				return fs.SkipDir
			}
			return nil
		}
		if !wanted(filepath.Ext(rel)) {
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

// untracked are the folders in .gitignore.
var untracked = map[string]bool{"bin": true, "data": true, "bench/out": true, "bench/e2e/venv": true, ".git": true}

// topLevel are the files and folders that may be in the root folder, with their purpose.
var topLevel = map[string]string{
	"cmd": "the maille command", "node": "one process", "mesh": "who is there", "relay": "the media plane",
	"placement": "who hosts which room", "proto": "messages", "bench": "tests of the whole and load", "deploy": "running it",
	"docs":   "a page for each reader",
	"go.mod": "", "go.sum": "", "README.md": "", "LICENSE": "", "CONTRIBUTING.md": "", "Makefile": "",
	".gitignore": "", ".gitattributes": "", ".ci": "",
}

// TopLevel complains about other files and folders in the root folder.
func TopLevel(names []string) []string {
	var out []string
	for _, name := range names {
		if _, ok := topLevel[name]; ok || untracked[name] ||
			strings.HasSuffix(name, ".test") || strings.HasSuffix(name, ".prof") {
			continue
		}
		out = append(out, name+": not a top-level entry of this repository; put it in the folder it belongs to, "+
			"so that the folders stay the map of the system")
	}
	return out
}
