// Command drift fails if LiveKit or La Suite Meet has a setting or webhook event that nodes do not know. It parses their
// source, and neither downloads nor builds anything. Run it from the repository root, with make drift-test.
//
//	drift MEET LIVEKIT...
//
// The arguments are checkouts: Meet's, and then in any order those of LiveKit's server, its egress, SIP and ingress
// services, and the modules in which they declare settings. bench/e2e/protocol/meet.mjs checks the calls that Meet makes.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("node/config/migrate knows every setting of LiveKit, and translates Meet's examples")
}

func run(dirs []string) error {
	if len(dirs) < 2 {
		return errors.New("usage: drift MEET LIVEKIT...; see \"Make a release\" in CONTRIBUTING.md")
	}
	manual, err := os.ReadFile("docs/differences.md")
	if err != nil {
		return err
	}
	modules := make(map[string]fs.FS)
	for _, dir := range dirs[1:] {
		text, err := os.ReadFile(dir + "/go.mod")
		name := moduleLine.FindSubmatch(text)
		if err != nil || name == nil {
			return fmt.Errorf("%s is not a checkout of a Go module", dir)
		}
		modules[string(name[1])] = os.DirFS(dir)
	}
	liveKit, err := checkLiveKit(modules, string(manual))
	if err != nil {
		return err
	}
	meet, err := checkMeetExamples(os.DirFS(dirs[0]))
	if err != nil {
		return err
	}
	if problems := append(liveKit, meet...); len(problems) > 0 {
		return fmt.Errorf("%s\n\nThe rules for settings are in node/config/migrate; after a change, run: make docs", strings.Join(problems, "\n"))
	}
	return nil
}

var moduleLine = regexp.MustCompile(`(?m)^module (\S+)`)
