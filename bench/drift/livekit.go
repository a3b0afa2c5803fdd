package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"maille/node/config"
	"maille/node/config/migrate"
)

const serverModule, protocolModule = organisation + "livekit-server", organisation + "protocol"

// A program is one of LiveKit's programs whose configuration a node reads.
type program struct {
	name, module string
	// root is the struct in pkg/config that holds the configuration.
	root string
	// ownKey is a key that no other program has. Package migrate recognises a file by its keys.
	ownKey string
}

var programs = []program{
	{"server", serverModule, "Config", "port"},
	{"egress", organisation + "egress", "ServiceConfig", "template_port"},
	{"sip", organisation + "sip", "Config", "sip_port"},
	{"ingress", organisation + "ingress", "Config", "rtmp_port"},
}

// checkLiveKit returns what a node does not know of LiveKit's configuration. manual is the text of docs/differences.md. An
// error means that the checkouts could not be read.
func checkLiveKit(modules map[string]fs.FS, manual string) (problems []string, err error) {
	source := newGoSource(modules)
	for _, p := range programs {
		settings, err := source.settings(p.module+"/pkg/config", p.root)
		if err != nil {
			return nil, err
		}
		for _, s := range settings {
			if !p.knows(s) {
				problems = append(problems, fmt.Sprintf("LiveKit's %s has the unknown key %s", p.name, s.key))
			}
		}
	}

	server, protocol := modules[serverModule], modules[protocolModule]
	if protocol == nil {
		return nil, fmt.Errorf("pass a checkout of %s", protocolModule)
	}
	events, err := extract(protocol, "webhook/consts.go", `(?s).*`, `\bEvent\w+ += "(.+)"`)
	if err != nil {
		return nil, err
	}
	for _, name := range events {
		if !slices.Contains(config.WebhookEvents, name) && !strings.Contains(manual, "`"+name+"`") {
			problems = append(problems, "LiveKit has the webhook event "+name+"; send it, or name it in docs/differences.md")
		}
	}
	flags, err := extract(server, "cmd/server/main.go", `(?s)var baseFlags = .*?\n}`, `Name: +"([^"]+)"`)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.DeleteFunc(flags, isFlag) {
		problems = append(problems, "LiveKit's server has the unknown flag --"+name)
	}
	version, err := extract(server, "version/version.go", `Version = .*`, `"(.+)"`)
	if err != nil {
		return nil, err
	}
	if !strings.Contains(manual, "LiveKit's server "+version[0]+",") {
		problems = append(problems, "docs/differences.md does not describe LiveKit's server "+version[0]+"; read the changes and security fixes in its log first")
	}
	sample, err := fs.ReadFile(server, "config-sample.yaml")
	return append(problems, example{path: "config-sample.yaml", text: string(sample)}.problems(false)...), err
}

// knows translates a file that sets the key. Its value may well be invalid.
func (p program) knows(s setting) bool {
	var value any = []any{}
	if s.single {
		value = 0
	}
	names := strings.Split(s.key, ".")
	for _, name := range slices.Backward(names) {
		if list, isList := strings.CutSuffix(name, "[]"); isList {
			name, value = list, []any{value}
		}
		value = map[string]any{name: value}
	}
	value.(map[string]any)[p.ownKey] = 0
	text, _ := json.Marshal(value) // JSON is YAML
	_, err := translate(p.name+".yaml", text, nil)
	return err == nil || !unknownKey.MatchString(err.Error())
}

// unknownKey matches what package migrate reports about a key for which it has no rule.
var unknownKey = regexp.MustCompile(`is not a setting of|has the wrong form`)

func isFlag(name string) bool {
	_, known := migrate.Flags()[name]
	return known || name == "config" || slices.ContainsFunc(config.Fields(), func(f config.Field) bool { return strings.TrimLeft(f.Flag(), "-") == name })
}

// extract returns the first group of each match of item, in the part of a file that matches part.
func extract(files fs.FS, path, part, item string) (found []string, err error) {
	text, err := fs.ReadFile(files, path)
	if err != nil {
		return nil, err
	}
	for _, match := range regexp.MustCompile(item).FindAllSubmatch(regexp.MustCompile(part).Find(text), -1) {
		found = append(found, string(match[1]))
	}
	if found == nil {
		return nil, fmt.Errorf("%s has nothing that matches %s; adapt bench/drift to its new layout", path, part)
	}
	return found, nil
}
