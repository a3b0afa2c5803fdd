# The deb and rpm packages. packages.go sets the variables, and runs nfpm in a directory that contains the sources.
name: maille
version: ${PACKAGE_VERSION}
version_schema: none
arch: ${PACKAGE_ARCH}
maintainer: the maille developers
license: Apache-2.0
section: net
priority: optional
description: |-
  distributed WebRTC SFU for video meetings
  Nodes in every region serve the participants near them and relay tracks to each
  other, so that one meeting spans regions. Clients speak the LiveKit protocol.

  ffmpeg is required for composite recordings and for transcoding ingress streams.
  The Noto fonts let recordings show names in all scripts, and emoji.
  Python 3.11 or later runs the optional speech engine for subtitles.
contents:
  - {src: maille, dst: /usr/bin/maille}
  - {src: maille.service, dst: /usr/lib/systemd/system/maille.service}
  - {src: sysctl.conf, dst: /usr/lib/sysctl.d/50-maille.conf}
  - {src: doc, dst: /usr/share/doc/maille, type: tree}
  - {src: LICENSE, dst: /usr/share/doc/maille/copyright}
  - {src: completion/maille.bash, dst: /usr/share/bash-completion/completions/maille}
  - {src: completion/maille.fish, dst: /usr/share/fish/vendor_completions.d/maille.fish}
  - {src: completion/_maille, dst: /usr/share/zsh/vendor-completions/_maille, packager: deb}
  - {src: completion/_maille, dst: /usr/share/zsh/site-functions/_maille, packager: rpm}
scripts:
  postinstall: scripts/postinst
  preremove: scripts/prerm
  postremove: scripts/postrm
rpm:
  buildhost: localhost # the default, the machine's name, is not reproducible
overrides:
  deb:
    depends: [passwd]
    recommends: [ca-certificates, ffmpeg, fonts-noto-core, fonts-noto-cjk, fonts-noto-color-emoji, python3]
  rpm: # paths, because the packages' names differ between distributions
    depends: [/bin/sh, /usr/sbin/useradd]
    recommends: [ca-certificates, /usr/bin/ffmpeg, /usr/bin/python3]
