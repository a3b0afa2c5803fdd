package installer

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// packagedUnit has the settings of deploy/maille.service, in the format of systemctl show.
const packagedUnit = "User=maille\nProtectHome=yes\nPrivateTmp=yes\n"

// Sandbox is what the systemd service can see. The zero value stands for an installation that is not for the service.
type Sandbox struct {
	// inUse is true if the service is enabled or running.
	inUse bool
	user  string
	// hiddenBy maps directories to the setting that hides them.
	hiddenBy map[string]string
	// succeedsAs reports whether a user can run a command, and true if that is unknown.
	succeedsAs func(ctx context.Context, user string, command ...string) bool
}

// FindService asks systemd, so that the operator's overrides count.
func FindService(ctx context.Context) Sandbox {
	if runtime.GOOS != "linux" {
		return Sandbox{}
	}
	// There is no output without systemd.
	shown, _ := exec.CommandContext(ctx, "systemctl", "show", "maille.service",
		"--property=LoadState,ActiveState,UnitFileState,User,ProtectHome,PrivateTmp").Output()
	s := parseSandbox(string(shown), os.Geteuid() == 0)
	s.succeedsAs = succeedsAs
	return s
}

// parseSandbox assumes that root installs for the service, even if the package is not installed yet.
func parseSandbox(shown string, root bool) Sandbox {
	if !strings.Contains(shown, "LoadState=loaded\n") {
		shown = packagedUnit
	}
	unit := make(map[string]string)
	for line := range strings.Lines(shown) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		unit[name] = value
	}
	s := Sandbox{user: unit["User"], hiddenBy: make(map[string]string)}
	running := slices.Contains([]string{"active", "activating"}, unit["ActiveState"])
	s.inUse = running || unit["UnitFileState"] == "enabled"
	if !root && !s.inUse {
		return Sandbox{}
	}
	if unit["ProtectHome"] == "yes" { // "tmpfs" is for use with BindPaths, which shows parts again
		for _, dir := range []string{"/home", "/root", "/run/user"} {
			s.hiddenBy[dir] = "ProtectHome"
		}
	}
	if cmp.Or(unit["PrivateTmp"], "no") != "no" {
		s.hiddenBy["/tmp"], s.hiddenBy["/var/tmp"] = "PrivateTmp", "PrivateTmp"
	}
	return s
}

func succeedsAs(ctx context.Context, name string, command ...string) bool {
	if os.Geteuid() != 0 {
		return true
	}
	if _, err := user.Lookup(name); err != nil { // the package is not installed yet, or the unit has DynamicUser
		name = "nobody"
	}
	run := func(command ...string) error {
		cmd := exec.CommandContext(ctx, "runuser", append([]string{"-u", name, "--"}, command...)...)
		cmd.Dir = "/"
		return cmd.Run()
	}
	return run(command...) == nil || run("true") != nil
}

func (s Sandbox) checkVisible(paths ...string) error {
	for _, path := range paths {
		for dir, setting := range s.hiddenBy {
			if strings.HasPrefix(path+"/", dir+"/") {
				return fmt.Errorf("its %s setting hides %s", setting, dir)
			}
		}
	}
	return nil
}

// CheckCommand says why the service cannot run a command, which also needs the files in dir.
func (s Sandbox) CheckCommand(ctx context.Context, dir string, command ...string) error {
	err := s.checkVisible(command[0], dir)
	if err == nil && s.user != "" && !s.succeedsAs(ctx, s.user, command...) {
		return fmt.Errorf("its user %s lacks the permission", s.user)
	}
	return err
}

// CheckDir says why the service cannot read an installation in dir, which need not exist yet.
func (s Sandbox) CheckDir(ctx context.Context, p Product, dir string) error {
	dir = absolute(dir)
	target, _ := filepath.EvalSymlinks(nearestExisting(dir)) // an unreadable path is reported when it is written
	err := s.checkVisible(dir, target)
	// The installation sets the permissions of everything below this directory.
	parent := nearestExisting(filepath.Dir(dir))
	if err == nil && s.user != "" && !s.succeedsAs(ctx, s.user, "test", "-x", parent) {
		err = fmt.Errorf("its user %s may not enter %s", s.user, parent)
	}
	if err != nil {
		return fmt.Errorf("the systemd service cannot read %s, because %w; for the service, run `%s` as root "+
			"without --dir", dir, err, p.command("install"))
	}
	return nil
}

// Judge takes the results of CheckCommand and CheckDir. It refuses only an installation that a service in use could
// find and then fail to start. Any other can serve maille dev, or a node that runs without the unit.
func (s Sandbox) Judge(commandErr, dirErr error) (warnings []string, err error) {
	if s.inUse && dirErr == nil && commandErr != nil {
		return nil, commandErr
	}
	if problem := cmp.Or(dirErr, commandErr); problem != nil {
		return []string{problem.Error() + ". The installation continues, for use without the service"}, nil
	}
	return nil, nil
}
