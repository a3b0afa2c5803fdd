package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"maille/node/config"
)

// installedDirs hold the files of an installed node. Commands use the first two unless they are given others.
var installedDirs = []string{filepath.Dir(installedConfig), config.Default().DataDir, "/var/log/maille"}

// errNoIsolation means that this system cannot hide an installed node from the tests.
var errNoIsolation = errors.New("cannot run the tests in their own namespaces")

// protectInstalledNode returns an error if the tests could reach a node that is installed on this machine.
func protectInstalledNode() error {
	err := isolate()
	if !errors.Is(err, errNoIsolation) {
		return err
	}
	if dirs := existing(installedDirs); len(dirs) > 0 {
		return fmt.Errorf("%w; they could change the node in %s, so run them on another machine or in a container", err, dirs[0])
	}
	return nil
}

// existing returns the paths that may exist.
func existing(paths []string) (out []string) {
	for _, path := range paths {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			out = append(out, path)
		}
	}
	return out
}

// withStateHome runs the tests with an empty XDG_STATE_HOME, where the node of a user other than root keeps its data.
type withStateHome struct{ *testing.M }

func (m withStateHome) Run() int {
	dir, err := os.MkdirTemp("", "maille-state")
	exitOn(err)
	defer os.RemoveAll(dir)
	exitOn(os.Setenv("XDG_STATE_HOME", dir))
	return m.M.Run()
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
