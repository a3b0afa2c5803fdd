package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/config"
	"maille/node/https"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// This file knows the package's systemd service.

const (
	// systemdMarker exists if systemd is the machine's service manager; see sd_booted(3).
	systemdMarker = "/run/systemd/system"
	serviceUser   = "maille"
	// certificateTimeout allows for a CA that validates from several places.
	certificateTimeout      = 90 * time.Second
	certificatePollInterval = 500 * time.Millisecond
)

// usesService reports whether the service runs the node with this configuration file.
func usesService(file string) bool {
	_, err := os.Stat(systemdMarker)
	file, _ = filepath.Abs(file)
	return err == nil && file == installedConfig
}

// startCommand returns the command that starts a node. Run by root, maille serve would create files that the service cannot open.
func startCommand(file string) string {
	if usesService(file) {
		return "systemctl start maille"
	}
	return "maille serve" + configArg(file)
}

// checkServiceCanRead finds a certificate that root can read but the service cannot, such as certbot's.
func checkServiceCanRead(ctx context.Context, files ...string) error {
	for _, file := range files {
		if file == "" {
			continue
		}
		target, err := filepath.EvalSymlinks(file)
		if err != nil {
			return err
		}
		within := func(dir string) bool { return strings.HasPrefix(target, dir+"/") }
		if within(filepath.Dir(installedConfig)) || os.Geteuid() != 0 { // the unit makes that directory readable
			continue
		}
		hidden := slices.ContainsFunc([]string{"/home", "/root", "/tmp", "/var/tmp"}, within) // by ProtectHome and PrivateTmp
		_, denied := errors.AsType[*exec.ExitError](exec.CommandContext(ctx, "runuser", "-u", serviceUser, "--", "test", "-r", file).Run())
		if hidden || denied {
			return fmt.Errorf("the service runs as the user %s, and cannot read %s; use a copy in %s, which a deploy hook can renew (see: maille help meetings)",
				serviceUser, file, filepath.Dir(installedConfig))
		}
	}
	return nil
}

// restartService returns once browsers can use the node.
func restartService(ctx context.Context, cfg config.Config) error {
	for _, verb := range []string{"enable", "restart"} {
		if out, err := exec.CommandContext(ctx, "systemctl", verb, "maille").CombinedOutput(); err != nil {
			return fmt.Errorf("systemctl %s maille: %w\n%sfix the cause that `journalctl -u maille` shows, and repeat this command", verb, err, out)
		}
	}
	admin := adminFlags{addr: cfg.Admin}
	for start := time.Now(); ; time.Sleep(certificatePollInterval) {
		var report *adminpb.StatusResponse
		if err := admin.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) (err error) {
			report, err = c.Status(ctx, new(adminpb.StatusRequest))
			return err
		}); err != nil {
			return err
		}
		p, final := https.Unusable(report.Problems)
		if p == nil {
			return nil
		}
		if final || time.Since(start) > certificateTimeout {
			return fmt.Errorf("browsers cannot use the server: %s\n%s\nThe server keeps trying. To change the name or use --https-cert, repeat this command", p.Text, p.Next)
		}
	}
}
