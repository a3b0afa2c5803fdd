package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"maille/docs"
)

// addCommands adds all commands to root, grouped by audience.
func addCommands(root *cobra.Command) {
	for _, g := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Development:", []*cobra.Command{devCommand(), tokenCommand()}},
		{"Inspect and control a cluster:", []*cobra.Command{statusCommand(), roomCommand(), meetingCommand(), userCommand(), sessionsCommand(), placeCommand(), nodeCommand(), cutoverCommand()}},
		{"Set up and secure nodes:", []*cobra.Command{
			serveCommand(), pageServerCommand(), configCommand(), doctorCommand(), speechCommand(), minutesCommand(),
			certCommand(), keysCommand(), clusterCommand(), auditCommand(),
		}},
		{"Performance:", []*cobra.Command{benchCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range g.commands {
			c.GroupID = g.title
		}
		root.AddCommand(g.commands...)
	}
	root.AddCommand(versionCommand())
	root.AddCommand(topics()...)
	root.SetUsageTemplate(strings.NewReplacer(
		"Additional help topics:", "Manual pages:", "{{rpad .CommandPath .CommandPathPadding}}", "maille help {{rpad .Name 14}}",
	).Replace(root.UsageTemplate()))
}

// topics returns the manual pages as cobra's "additional help topics", which are commands without a Run function.
func topics() (out []*cobra.Command) {
	for _, name := range docs.Names() {
		topic := &cobra.Command{Use: topicName(name), Short: docs.Title(name)}
		// Converting every page in advance would delay the start of every command.
		topic.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
			fmt.Fprint(cmd.OutOrStdout(), strings.TrimPrefix(docs.Page(name, helpLink), "# "))
		})
		out = append(out, topic)
	}
	return out
}

// helpLink replaces a link to a manual page with the command that prints it.
func helpLink(text, file string) string {
	if page, ok := strings.CutSuffix(file, ".md"); ok && !strings.Contains(page, "/") {
		return text + " (maille help " + topicName(page) + ")"
	}
	return text
}

// topicName returns the help topic for a manual page. Topics and commands share one namespace.
func topicName(page string) string {
	switch page {
	case "config":
		return "configuration"
	case "sessions":
		return "history"
	case "cutover":
		return "gradual-switch"
	case "minutes":
		return "meeting-minutes"
	}
	return page
}
