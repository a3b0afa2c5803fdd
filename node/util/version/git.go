package version

import (
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// FromGit asks git for the state of the checkout whose top-level directory is root.
func FromGit(root string) (c Checkout, err error) {
	git := func(args ...string) string {
		if err != nil {
			return ""
		}
		// Without --git-dir, a copy of the source inside another repository would get that repository's commit.
		var out []byte
		out, err = exec.Command("git", append([]string{"-C", root, "--git-dir=.git"}, args...)...).Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			err = fmt.Errorf("git %s: %q", args[0], exit.Stderr)
		}
		return string(out)
	}
	head := git("log", "-1", "--no-show-signature", "--format=%H %ct")
	c.Tagged = git("tag", "--points-at", "HEAD", "--list", Release) != ""
	c.Modified = git("status", "--porcelain") != ""
	if err != nil {
		return Checkout{}, err
	}
	var seconds int64
	if _, err := fmt.Sscan(head, &c.Commit, &seconds); err != nil {
		return Checkout{}, fmt.Errorf("git log printed %q: %w", head, err)
	}
	c.Time = time.Unix(seconds, 0)
	return c, nil
}
