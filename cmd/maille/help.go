package main

import (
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
		{"Inspect and control a cluster:", []*cobra.Command{statusCommand(), roomCommand(), meetingCommand(), sessionsCommand(), placeCommand(), nodeCommand()}},
		{"Set up and secure nodes:", []*cobra.Command{serveCommand(), configCommand(), doctorCommand(), certCommand(), keysCommand(), clusterCommand(), auditCommand()}},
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
		page := docs.Page(name, func(text, file string) string {
			if topic, ok := strings.CutSuffix(file, ".md"); ok && !strings.Contains(topic, "/") {
				return text + " (maille help " + topicName(topic) + ")"
			}
			return text
		})
		title, text, _ := strings.Cut(strings.TrimPrefix(page, "# "), "\n")
		out = append(out, &cobra.Command{Use: topicName(name), Short: title, Long: title + "\n" + text})
	}
	return out
}

// topicName returns the help topic for a manual page. Topics and commands share one namespace.
func topicName(page string) string {
	switch page {
	case "config":
		return "configuration"
	case "sessions":
		return "history"
	}
	return page
}
