package main

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
)

// debianVersion converts a Go version to a Debian version. It drops the leading v and replaces hyphens with tildes,
// Debian's marker for pre-releases; in Debian a hyphen would start the package revision.
func debianVersion(version string) string {
	return strings.ReplaceAll(strings.TrimPrefix(version, "v"), "-", "~")
}

// Installing the package does not start the node, because the node first needs API keys. Upgrading does
// not restart the node either, because machines that upgrade at the same time would all disconnect their clients.
const postinst = `#!/bin/sh
set -e
if [ "$1" = configure ]; then
	getent passwd maille >/dev/null ||
		useradd --system --user-group --home-dir /var/lib/maille --shell /usr/sbin/nologin maille
	if [ ! -e /etc/maille/node.yaml ]; then
		install -d -m 750 -g maille /etc/maille
		(umask 027 && maille config sample >/etc/maille/node.yaml)
		chgrp maille /etc/maille/node.yaml
		echo "maille: To host meetings on this server:  maille meeting setup meet.example.org"
		echo "maille:"
		echo "maille: To run one server for your apps, set keys and https.domain in /etc/maille/node.yaml, or import LiveKit's configuration:"
		echo "maille:   maille config import livekit.yaml --https-domain meet.example.org > /etc/maille/node.yaml"
		echo "maille: Then start it:"
		echo "maille:   systemctl enable --now maille"
		echo "maille:"
		echo "maille: To make this machine part of a mesh instead, run one of these on another machine, and the command that it prints on this one:"
		echo "maille: on your first server:  maille node token lyon-1"
		echo "maille: for a new mesh:        maille node token paris-1 lyon-1 marseille-1 --first -c mesh.yaml"
		echo "maille: See /usr/share/doc/maille/mesh.md for all the steps."
	fi
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload
		sysctl --quiet --load /usr/lib/sysctl.d/50-maille.conf 2>/dev/null || true # not permitted in some containers
		if systemctl --quiet is-active maille; then
			echo "maille: the node keeps running the old version until you run: systemctl restart maille"
		fi
	fi
fi
`

// When the service is stopped, the node migrates its clients to other nodes before it exits.
const prerm = `#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
	systemctl disable --now maille
fi
`

// Purging the package keeps the files that the node created, so that keys and recordings are not lost by accident.
const postrm = `#!/bin/sh
set -e
if [ "$1" = purge ]; then
	for dir in /etc/maille /var/lib/maille /var/log/maille; do
		[ ! -d "$dir" ] || rmdir "$dir" 2>/dev/null || echo "maille: kept $dir, which contains the node's keys and data; to remove it: rm -r $dir"
	done
fi
`

// debianPackage returns a .deb: an ar archive of the format version, the control files and the data (deb(5)).
func debianPackage(root, binary, arch, version string) ([]byte, error) {
	program, err := os.Stat(binary)
	if err != nil {
		return nil, err
	}
	scripts, err := completions("usr/share/bash-completion/completions/maille", "usr/share/zsh/vendor-completions/_maille",
		"usr/share/fish/vendor_completions.d/maille.fish")
	if err != nil {
		return nil, err
	}
	data, err := archive(root, slices.Concat([]file{
		{path: "usr/bin/maille", from: binary, mode: 0o755},
		{path: "usr/lib/systemd/system/maille.service", from: "deploy/maille.service", mode: 0o644},
		{path: "usr/lib/sysctl.d/50-maille.conf", from: "deploy/sysctl.conf", mode: 0o644},
		{path: "usr/share/doc/maille/copyright", from: "LICENSE", mode: 0o644},
	}, scripts, manual("usr/share/doc/maille")))
	if err != nil {
		return nil, err
	}
	control, err := archive(root, []file{
		{path: "control", mode: 0o644, text: fmt.Sprintf(`Package: maille
Version: %s
Architecture: %s
Maintainer: the maille developers <maintainers@maille.invalid>
Installed-Size: %d
Depends: passwd
Recommends: ca-certificates, ffmpeg, fonts-noto-core, fonts-noto-cjk, fonts-noto-color-emoji
Section: net
Priority: optional
Description: distributed WebRTC SFU for video meetings
 Nodes in every region serve the participants near them and relay tracks to each
 other, so that one meeting spans regions. Clients speak the LiveKit protocol.
 .
 ffmpeg is required for composite recordings and for transcoding ingress streams.
 The Noto fonts let recordings show names in all scripts, and emoji.
`, debianVersion(version), arch, program.Size()/1024)},
		{path: "postinst", text: postinst, mode: 0o755},
		{path: "prerm", text: prerm, mode: 0o755},
		{path: "postrm", text: postrm, mode: 0o755},
	})
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	out.WriteString("!<arch>\n")
	for _, m := range []struct {
		name string
		data []byte
	}{{"debian-binary", []byte("2.0\n")}, {"control.tar.gz", control}, {"data.tar.gz", data}} {
		// The ar header: name, time, owner, group, mode, size and terminator. Each member starts at an even offset.
		fmt.Fprintf(&out, "%-16s%-12d%-6d%-6d%-8o%-10d`\n", m.name, 0, 0, 0, 0o100644, len(m.data))
		out.Write(m.data)
		if len(m.data)%2 == 1 {
			out.WriteByte('\n')
		}
	}
	return out.Bytes(), nil
}
