package main

import (
	"bytes"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"maille/docs"
)

// contents are the files of one platform, with the paths that they have in its archive.
type contents struct {
	binary, licence file
	thirdParty      []file // the notices and the SBOM
	manual          []file
	system          []file // integration with shells and systemd
}

func (r release) contents(p platform) (c contents, err error) {
	pkgs, err := p.list(mainPackage)
	if err != nil {
		return c, err
	}
	components, err := p.thirdParties(pkgs) // first, so that an unknown licence fails before the slow compilation
	if err != nil {
		return c, err
	}
	components = append(components, r.effects...)
	if c.binary, err = p.compile(r.Build); err != nil {
		return c, err
	}
	sbom, err := r.sbom(p, c.binary, components)
	if err != nil {
		return c, err
	}
	c.thirdParty = []file{notices(components), sbom}
	c.licence.path = "LICENSE"
	if c.licence.data, err = os.ReadFile(c.licence.path); err != nil {
		return c, err
	}
	if c.manual, err = manual(); err != nil {
		return c, err
	}
	c.system, err = systemFiles(p)
	return c, err
}

// manual returns the manual pages and the deployment files that they link to. Other links that leave docs become text.
func manual() ([]file, error) {
	out, err := readFiles("deploy", "maille.yaml", "alerts.yaml", "grafana/maille.json", "helm/maille/values.yaml",
		"compose/compose.yaml", "compose/setup.sh", "compose/one-server.yaml",
		"proxy/Caddyfile", "proxy/nginx.conf", "proxy/haproxy.cfg", "proxy/haproxy-turn.cfg", "proxy/traefik.yaml")
	for _, name := range docs.Names() {
		out = append(out, file{path: name + ".md", data: []byte(docs.Page(name, func(text, to string) string {
			shipped, ok := strings.CutPrefix(to, "../deploy/")
			switch {
			case ok:
				return "[" + text + "](" + shipped + ")"
			case strings.Contains(to, "/"):
				return text
			}
			return ""
		}))})
	}
	return out, err
}

// systemFiles returns the shell completion scripts and, for Linux, the service's files. The scripts query the program at
// run time, so only its name is needed to generate them.
func systemFiles(p platform) ([]file, error) {
	maille := &cobra.Command{Use: "maille"}
	var bash, zsh, fish bytes.Buffer
	err := errors.Join(maille.GenBashCompletionV2(&bash, true), maille.GenZshCompletion(&zsh), maille.GenFishCompletion(&fish, true))
	scripts := under("completion",
		file{path: "maille.bash", data: bash.Bytes()}, file{path: "_maille", data: zsh.Bytes()}, file{path: "maille.fish", data: fish.Bytes()})
	if err != nil || p.os != "linux" {
		return scripts, err
	}
	service, err := readFiles("deploy", "maille.service", "sysctl.conf")
	return append(service, scripts...), err
}
