package main

import (
	"cmp"
	"errors"
	"io/fs"
	"net/netip"
	"path"
	"regexp"
	"strings"

	"maille/node/config/migrate"
)

// An example is a configuration of one of LiveKit's programs in another project's repository.
type example struct {
	path, text string
	// name replaces the file's name, which tells package migrate the program.
	name string
	// helm is true for the values of one of LiveKit's charts.
	helm bool
}

var (
	exampleName = regexp.MustCompile(`(livekit|egress).*\.ya?ml(\.gotmpl)?$`)
	// codeBlock matches a fenced block in Markdown whose title is a file name.
	codeBlock = regexp.MustCompile("(?s)```ya?ml title=\"([^\"]+)\"\n(.*?)\n *```")
	// chartSection matches the part of a chart's values that becomes the configuration file.
	chartSection = regexp.MustCompile(`(?m)^(livekit|egress|sip|ingress):\n((?:[ #].*\n|\n)+)`)
	manifest     = regexp.MustCompile(`(?m)^apiVersion:`)
	// templateLine and templateValue match the actions of a Go template.
	templateLine, templateValue = regexp.MustCompile(`(?m)^ *{{.*}}$`), regexp.MustCompile(`{{.*?}}`)
	// chartKey matches the report of a key in camel case, which belongs to the chart. The server ignores it too.
	chartKey = regexp.MustCompile(`^"[^"]*[A-Z][^"]*" is not a setting`)
)

// checkMeetExamples returns the reasons why Meet's configurations of LiveKit would not start a node, or lose a feature.
func checkMeetExamples(meet fs.FS) (problems []string, err error) {
	examples, err := findExamples(meet)
	if err == nil && len(examples) == 0 {
		err = errors.New("the first argument has no configuration of LiveKit; pass a checkout of Meet")
	}
	for _, e := range examples {
		problems = append(problems, e.problems(true)...)
	}
	return problems, err
}

func findExamples(files fs.FS) (examples []example, err error) {
	err = fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !d.Type().IsRegular() || !exampleName.MatchString(d.Name()) && path.Ext(name) != ".md":
			return nil
		}
		text, err := fs.ReadFile(files, name)
		examples = append(examples, examplesIn(name, string(text))...)
		return err
	})
	return examples, err
}

func examplesIn(name, text string) (examples []example) {
	switch {
	case path.Ext(name) == ".md":
		for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
			if exampleName.MatchString(block[1]) {
				examples = append(examples, examplesIn(name+"/"+block[1], block[2]+"\n")...)
			}
		}
	case strings.Contains(path.Base(name), "values"):
		text = templateValue.ReplaceAllString(templateLine.ReplaceAllString(text, ""), "value")
		if section := chartSection.FindStringSubmatch(text + "\n"); section != nil {
			examples = append(examples, example{name, section[2], section[1] + ".yaml", true})
		}
	case !manifest.MatchString(text):
		examples = append(examples, example{path: name, text: text})
	}
	return examples
}

// problems returns the errors of a translation. If complete is true, an unsupported setting is one too.
func (e example) problems(complete bool) (out []string) {
	var flags map[string]string
	if e.helm {
		flags = map[string]string{migrate.LenientFlag: "true"} // as the chart does
	}
	result, err := translate(cmp.Or(e.name, e.path), []byte(e.text), flags)
	if err != nil {
		for line := range strings.Lines(err.Error()) {
			out = append(out, e.path+": "+strings.TrimSpace(line))
		}
	}
	for _, n := range result.Notes {
		if complete && n.Outcome == migrate.Unsupported && !chartKey.MatchString(n.Text) {
			out = append(out, e.path+": "+n.String())
		}
	}
	return out
}

// translate translates a file on a machine with one private address and no other files.
func translate(name string, text []byte, flags map[string]string) (migrate.Result, error) {
	return migrate.Translate(migrate.Input{
		Files: []migrate.File{{Path: name, Text: text}}, Flags: flags, Dir: "/",
		Addresses: []migrate.Address{{Interface: "eth0", IP: netip.MustParseAddr("10.0.0.2")}},
		ReadFile:  func(string) ([]byte, error) { return nil, fs.ErrNotExist },
	})
}
