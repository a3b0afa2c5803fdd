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
%s
## Common flags

Each command's section says which of these it accepts.
%s
### Setting flags

Every [setting](config.md#sources-and-precedence) that is not secret has a flag that overrides it,
such as ´--ports-ice-tcp´ for ´ports.ice_tcp´.
%s
This page is generated from ´cmd/maille´. To update it, run ´make docs´.
`

// commonFlags are described once, as the named command defines them. A flag with the same name but another
// description or default keeps its own row.
var commonFlags = []struct{ command, name string }{
	{"status", "admin"}, {"status", "json"}, {"serve", "key-file"}, {"serve", "keys"}, {"serve", "node-ip"},
}

// flagsLike maps a command to the sibling whose section describes the flags that both have.
var flagsLike = map[string]string{"maille bench versus": "run"}

// argumentNote matches a sentence that explains an argument of several subcommands. Their parent's section states it.
var argumentNote = regexp.MustCompile(`\s(?:USER|MEETING)\sis\s[^.]*\.`)

func referencePage() string {
	maille := root()
	var common []string
	for _, f := range commonFlags {
		common = append(common, flagRow(childNamed(maille, f.command).LocalFlags().Lookup(f.name)))
	}
	var index, sections strings.Builder
	for _, cmd := range maille.Commands() {
		if cmd.IsAvailableCommand() {
			fmt.Fprintf(&index, "| [%s](#maille-%[1]s) | %s |\n", cmd.Name(), cmd.Short)
			writeCommand(&sections, cmd, "##", common)
		}
	}
	return fmt.Sprintf(strings.ReplaceAll(referenceFormat, "´", "`"), &index, flagTable(common), &sections)
}

func childNamed(parent *cobra.Command, name string) *cobra.Command {
	children := parent.Commands()
	return children[slices.IndexFunc(children, func(c *cobra.Command) bool { return c.Name() == name })]
}

// writeCommand writes the sections of a command and its subcommands. Examples are marked as text, because
// TestCommandsInPages runs sh blocks, and these would drain nodes and revoke keys.
func writeCommand(b *strings.Builder, cmd *cobra.Command, heading string, common []string) {
	fmt.Fprintf(b, "\n%s %s\n\n", heading, cmd.CommandPath())
	if cmd.Use != cmd.Name() {
		fmt.Fprintf(b, "Usage: `%s %s`\n\n", cmd.Parent().CommandPath(), cmd.Use)
	}
	text := argumentNote.ReplaceAllString(cmp.Or(cmd.Long, cmd.Short+"."), "")
	for _, sub := range cmd.Commands() {
		if note := strings.TrimSpace(argumentNote.FindString(sub.Long)); !strings.Contains(text, note) {
			text += "\n\n" + note
		}
	}
	// An example without flags or a redirection would only repeat the usage line.
	if strings.Contains(cmd.Example, " -") || strings.Contains(cmd.Example, ">") {
		text += "\n\n" + cmd.Example
	}
	b.WriteString(helpMarkdown(text))
	writeFlags(b, cmd, common)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			writeCommand(b, sub, heading+"#", common)
		}
	}
}

// writeFlags describes a command's own flags, and names those that are described elsewhere. common holds the rows of
// commonFlags.
func writeFlags(b *strings.Builder, cmd *cobra.Command, common []string) {
	sibling := new(cobra.Command)
	if name, ok := flagsLike[cmd.CommandPath()]; ok {
		sibling = childNamed(cmd.Parent(), name)
	}
	var rows, commonNames, siblingNames []string
	hasSettings := false
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		row, name, other := flagRow(f), "`--"+f.Name+"`", sibling.Flags().Lookup(f.Name)
		switch {
		// Comparing names is not enough: --admin and --region are also flags of commands that read no configuration.
		case slices.ContainsFunc(config.Fields(), func(s config.Field) bool { return s.Doc == f.Usage }):
			hasSettings = true
		case f.Hidden:
		case slices.Contains(common, row):
			commonNames = append(commonNames, name)
		case other != nil && flagRow(other) == row:
			siblingNames = append(siblingNames, name)
		default:
			rows = append(rows, row)
		}
	})
	b.WriteString(flagTable(rows))
	if path := sibling.CommandPath(); siblingNames != nil {
		fmt.Fprintf(b, "\nFlags shared with [%s](#%s): %s.\n",
			path, strings.ReplaceAll(path, " ", "-"), strings.Join(siblingNames, ", "))
	}
	if hasSettings {
		commonNames = append(commonNames, "the [setting flags](#setting-flags)")
	}
	if commonNames != nil {
		fmt.Fprintf(b, "\n[Common flags](#common-flags): %s.\n", strings.Join(commonNames, ", "))
	}
	if cmd.Flags().Lookup(migrate.BodyFlag) != nil {
		b.WriteString("\nIt also accepts the [flags of LiveKit's server](migrate.md#switch-a-container).\n")
	}
}

func flagTable(rows []string) string {
	if len(rows) == 0 {
		return ""
	}
	return "\n| Flag | Default | Description |\n|---|---|---|\n" + strings.Join(rows, "")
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
