package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"

	"github.com/spf13/cobra"

	"maille/node/util/version"
)

func versionCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version of this program",
		Example: "  maille version --json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out, build := cmd.OutOrStdout(), currentBuild()
			if asJSON {
				return json.NewEncoder(out).Encode(map[string]string{
					"version": build.Version, "commit": build.Commit, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
				})
			}
			_, err := fmt.Fprintf(out, "maille %s (commit %.12s, %s, %s/%s)\n",
				build.Version, cmp.Or(build.Commit, "unknown"), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// currentBuild identifies this program. go run records no commit, but it has just compiled the checkout, so git can
// supply it. Any other binary may be older than its checkout.
func currentBuild() version.Build {
	program, _ := os.Executable()
	if _, source, _, _ := runtime.Caller(0); builtByGoRun(program) && filepath.IsAbs(source) {
		if checkout, err := version.FromGit(filepath.Join(filepath.Dir(source), "..", "..")); err == nil {
			return checkout.Build()
		}
	}
	return version.Current()
}

// builtByGoRun reports whether program is where go run keeps executables: in its work directory or in the build cache.
func builtByGoRun(program string) bool {
	return regexp.MustCompile(`/(go-build\d+/b\d+/exe|[0-9a-f]{64}-d)/[^/]+$`).MatchString(filepath.ToSlash(program))
}
