package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"maille/node/config"
	"maille/node/config/migrate"
)

var write = flag.Bool("write", false, "regenerate docs/cli.md")

// TestReferencePage checks that docs/cli.md matches the definitions of the commands.
func TestReferencePage(t *testing.T) {
	const path = "../../docs/cli.md"
	want := referencePage()
	if *write {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(want, string(got)); diff != "" {
		t.Errorf("docs/cli.md is stale; regenerate it with: make docs\n%s", diff)
	}
}

// referenceFormat is the format of the page. A ´ stands for a backtick, which a raw string cannot contain.
const referenceFormat = `# Command reference

Each command prints its part of this page with ´--help´. In addition, the ´help´ command lists and prints the pages of this manual, and
the ´completion´ command prints a completion script for bash, zsh, fish or PowerShell.

| Command | Purpose |
|---|---|
%s%s
## Setting flags

Each of these flags overrides the [setting](config.md) that it is named after:

%s

This page is generated from ´cmd/maille´. To update it, run ´make docs´.
`

func referencePage() string {
	var index, sections strings.Builder
	for _, cmd := range root().Commands() {
		if cmd.IsAvailableCommand() {
			fmt.Fprintf(&index, "| [%s](#maille-%[1]s) | %s |\n", cmd.Name(), cmd.Short)
			writeCommand(&sections, cmd, "##")
		}
	}
	var settings []string
	for _, f := range config.Fields() {
		if f.Flag() != "" {
			settings = append(settings, "`--"+f.Flag()+"`")
		}
	}
	slices.Sort(settings)
	return fmt.Sprintf(strings.ReplaceAll(referenceFormat, "´", "`"), &index, &sections, strings.Join(settings, ", "))
}

// writeCommand writes the sections of a command and its subcommands. Examples are marked as text, because
// TestCommandsInPages runs sh blocks, and these would drain nodes and revoke keys.
func writeCommand(b *strings.Builder, cmd *cobra.Command, heading string) {
	fmt.Fprintf(b, "\n%s %s\n\n", heading, cmd.CommandPath())
	if cmd.Use != cmd.Name() {
		fmt.Fprintf(b, "Usage: `%s %s`\n\n", cmd.Parent().CommandPath(), cmd.Use)
	}
	b.WriteString(helpMarkdown(cmp.Or(cmd.Long, cmd.Short+".") + "\n\n" + cmd.Example))
	writeFlags(b, cmd)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			writeCommand(b, sub, heading+"#")
		}
	}
}

func writeFlags(b *strings.Builder, cmd *cobra.Command) {
	var rows strings.Builder
	hasSettings := false
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		// Comparing names is not enough: --admin and --region are also flags of commands that read no configuration.
		if slices.ContainsFunc(config.Fields(), func(s config.Field) bool { return s.Doc == f.Usage }) {
			hasSettings = true
		} else if !f.Hidden {
			rows.WriteString(flagRow(f))
		}
	})
	if rows.Len() > 0 {
		fmt.Fprintf(b, "\n| Flag | Default | Description |\n|---|---|---|\n%s", &rows)
	}
	switch {
	case cmd.Flags().Lookup(migrate.BodyFlag) != nil:
		b.WriteString("\nIt also accepts the [setting flags](#setting-flags) and the [flags of LiveKit's server](migrate.md#switch-a-container).\n")
	case hasSettings:
		b.WriteString("\nIt also accepts the [setting flags](#setting-flags).\n")
	}
}

func flagRow(f *pflag.Flag) string {
	argument, usage := pflag.UnquoteUsage(f)
	name, value := strings.TrimSpace("--"+f.Name+" "+argument), ""
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		value = "`" + strings.Trim(f.DefValue, "[]") + "`"
	}
	return fmt.Sprintf("| `%s` | %s | %s |\n", name, value, strings.ReplaceAll(usage, "|", `\|`))
}

var (
	// helpBlock matches a run of indented lines, or of lines that are not indented.
	helpBlock = regexp.MustCompile(`(?m)(^  .*\n)+|(^\S.*\n)+`)
	// suggestion matches a command that ends a line of help, after a colon and two spaces.
	suggestion = regexp.MustCompile(`(?m):  (maille .*)$`)
)

// helpMarkdown converts help text, in which indented lines are preformatted, to Markdown.
func helpMarkdown(text string) string {
	blocks := helpBlock.FindAllString(text+"\n", -1)
	for i, lines := range blocks {
		if strings.HasPrefix(lines, "  ") {
			blocks[i] = "```text" + strings.ReplaceAll("\n"+lines, "\n  ", "\n") + "```"
		} else {
			blocks[i] = strings.Join(strings.Fields(suggestion.ReplaceAllString(lines, ": $1.")), " ")
		}
	}
	return strings.Join(blocks, "\n\n") + "\n"
}
