// Package installer downloads, verifies and activates the optional models: the speech engine and the model for minutes.
//
// An installation is a directory whose entry "current" is replaced as a whole, once its successor has passed a test.
package installer

import (
	"os"
	"path/filepath"
	"runtime"
)

// Platform is that of this program, such as linux/amd64.
const Platform = runtime.GOOS + "/" + runtime.GOARCH

// Product describes something that can be installed.
type Product struct {
	// Name is that of its command and its default directories, such as "speech".
	Name string
	// Title names it in a sentence, and Alternative says what to do where it cannot run.
	Title, Alternative string
	// Licences describes what is downloaded.
	Licences string
	// BuildSize is the most that Installation.Build has on disk at any time, and Memory is what a machine should have.
	// Both are in bytes.
	BuildSize, Memory int64
}

func (p Product) command(verb string) string { return "maille " + p.Name + " " + verb }

// systemDir is outside the node's own directories, so that the node cannot change code that root runs.
func (p Product) systemDir() string { return "/var/lib/maille-" + p.Name }

// DefaultDir returns where this user installs the product.
func (p Product) DefaultDir() string {
	if cache, err := os.UserCacheDir(); err == nil && os.Geteuid() != 0 {
		return filepath.Join(cache, "maille", p.Name)
	}
	return p.systemDir()
}

// Find returns the default directory in which the product is installed, or "".
func (p Product) Find() string {
	for _, dir := range []string{p.DefaultDir(), p.systemDir()} {
		if Installed(dir) {
			return dir
		}
	}
	return ""
}

// Installed reports whether dir, which may be empty, contains an installation.
func Installed(dir string) bool { return dir != "" && exists(Current(dir)) }

// Current returns the absolute path of the files that are installed in dir.
func Current(dir string) string { return absolute(filepath.Join(dir, currentDir)) }
