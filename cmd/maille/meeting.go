package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"maille/node/meet/directory"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func meetingCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "meeting", Short: "Set up the meeting service, and manage its meetings",
		Long: "Set up the meeting service, and manage its meetings. For the manual, run:  maille help meetings",
	}
	cmd.AddCommand(
		meetingSetupCommand(), meetingCreateCommand(), meetingListCommand(), testSignInCommand(), meetingUsageCommand(),
		oneMeetingCommand("show", "Print a meeting's links", meshrpc.AdminClient.ShowMeeting, printMeeting),
		oneMeetingCommand("revoke", "Replace a meeting's links and PIN, and disconnect its participants", meshrpc.AdminClient.RevokeMeeting, printMeeting),
		oneMeetingCommand("delete", "Delete a meeting with its recordings, and disconnect its participants", meshrpc.AdminClient.DeleteMeeting,
			func(w io.Writer, _ []string, m *adminpb.Meeting) error {
				_, err := fmt.Fprintf(w, "meeting %s is deleted\n", m.Id)
				return err
			}),
	)
	return cmd
}

func meetingCreateCommand() *cobra.Command {
	var access string
	var encrypted bool
	cmd := adminCommand(&cobra.Command{
		Use:     "create [TITLE]",
		Short:   "Create a meeting, and print its host link and guest link",
		Long:    "Create a meeting, and print its host link and guest link. The node must run the meeting service.",
		Example: "  maille meeting create \"Town council\"\n  maille meeting create --access link",
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.Meeting, error) {
		q := &adminpb.CreateMeetingRequest{Title: strings.Join(args, " "), Access: access, Encrypted: encrypted}
		m, err := c.CreateMeeting(ctx, q)
		if err == nil && encrypted && !m.Encrypted {
			return nil, fmt.Errorf("the node is too old for --encrypted, and has created an ordinary meeting; "+
				"upgrade all nodes, and run:  maille meeting delete %s", m.Id)
		}
		return m, err
	}, printMeeting)
	cmd.Flags().BoolVar(&encrypted, "encrypted", false,
		"encrypt it end to end, which excludes recording, subtitles, phones, SDK clients, webinars and chat history")
	cmd.Flags().StringVar(&access, "access", "waiting_room", "who can enter: waiting_room (a host admits each guest), colleagues (others wait), link (anyone with the link) or signed_in")
	return cmd
}

func meetingListCommand() *cobra.Command {
	req := new(adminpb.ListMeetingsRequest)
	cmd := adminCommand(&cobra.Command{
		Use:     "list",
		Short:   "List meetings, newest first",
		Example: "  maille meeting list --find council",
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*adminpb.ListMeetingsResponse, error) {
		return c.ListMeetings(ctx, req)
	}, printMeetings)
	cmd.Flags().StringVar(&req.Find, "find", "", "list only the meetings whose title contains these words, or whose owner has this address or ID")
	cmd.Flags().Uint32Var(&req.Limit, "limit", 100, "list at most this many meetings; 0 means 100,000")
	return cmd
}

func meetingUsageCommand() *cobra.Command {
	var french, byLabel bool
	cmd := adminCommand(&cobra.Command{
		Use:     "usage",
		Short:   "Print the meetings, participants, minutes and share of poor calls of each month, as CSV",
		Long:    "Prints the usage of all rooms, whether they belong to the meeting service or to an application.",
		Example: "  maille meeting usage > usage.csv\n  maille meeting usage --by-label --french > usage.csv",
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*adminpb.UsageResponse, error) {
		return c.Usage(ctx, new(adminpb.UsageRequest))
	}, func(w io.Writer, _ []string, res *adminpb.UsageResponse) error {
		return printUsageCSV(w, res, byLabel, french)
	})
	cmd.Flags().BoolVar(&byLabel, "by-label", false, "print a line for each month and usage label, which includes failed joins")
	cmd.Flags().BoolVar(&french, "french", false,
		"write semicolons, decimal commas and headings for a French spreadsheet")
	return cmd
}

func printUsageCSV(w io.Writer, res *adminpb.UsageResponse, byLabel, french bool) error {
	lines, inFrench, end := res.Csv, res.CsvFr, "\n"
	if byLabel {
		lines, inFrench = res.LabelCsv, res.LabelCsvFr
	}
	if french {
		lines, end = inFrench, "\r\n"
	}
	if len(lines) == 0 {
		return errors.New("the node is too old for --by-label or --french; upgrade it, or leave out the flag")
	}
	const byteOrderMark = "\ufeff"
	text := strings.Join(lines, end)
	if rest, ok := strings.CutPrefix(text, escape(byteOrderMark)); ok { // see escapeResponses
		text = byteOrderMark + rest
	}
	_, err := fmt.Fprint(w, text, end)
	return err
}

func oneMeetingCommand(
	name, short string,
	call func(meshrpc.AdminClient, context.Context, *adminpb.MeetingRequest, ...grpc.CallOption) (*adminpb.Meeting, error),
	print func(io.Writer, []string, *adminpb.Meeting) error,
) *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     name + " MEETING",
		Short:   short,
		Long:    short + ". MEETING is an ID, a link or a room name.",
		Example: "  maille meeting " + name + " 0421kq7zm3xw5d",
		Args:    oneArg("the ID or link of a meeting"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.Meeting, error) {
		return call(c, ctx, &adminpb.MeetingRequest{Id: directory.ParseID(args[0])})
	}, print)
}

func meetingDate(ms int64) string { return time.UnixMilli(ms).Format(time.DateOnly) }

func printMeeting(w io.Writer, _ []string, m *adminpb.Meeting) error {
	var b strings.Builder
	for _, line := range [][2]string{
		{"Meeting:", m.Id},
		{"Title:", m.Title},
		{"Owner:", strings.TrimSpace(m.Owner + " " + m.OwnerName)},
		{"Organisers:", strings.Join(m.Organisers, " ")},
		{"Access:", m.Access},
		{"Expires:", meetingDate(m.ExpiresMs) + ", unless it is used"},
		{"Host link:", m.HostLink},
		{"Guest link:", m.GuestLink},
		{"Dial-in:", m.DialInNumber},
		{"PIN:", m.Pin},
	} {
		if line[1] != "" {
			fmt.Fprintf(&b, "%-12s %s\n", line[0], line[1])
		}
	}
	if m.HostLink != "" {
		b.WriteString("\nSend out the guest link only. Anyone who has the host link controls the meeting and its recordings.\n")
	}
	if strings.HasPrefix(m.GuestLink, "http://") && !strings.HasPrefix(m.GuestLink, "http://127.") {
		b.WriteString("Browsers allow a camera and microphone only over HTTPS: set https.domain, or meetings.url behind a proxy.\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func printMeetings(w io.Writer, _ []string, list *adminpb.ListMeetingsResponse) error {
	if list.Total == 0 {
		_, err := fmt.Fprintln(w, "no meetings")
		return err
	}
	err := table(w, "MEETING ACCESS CREATED EXPIRES OWNER TITLE", func(row func(...any)) {
		for _, m := range list.Meetings {
			row(m.Id, m.Access, meetingDate(m.CreatedMs), meetingDate(m.ExpiresMs), cmp.Or(m.OwnerName, m.Owner, "-"), cmp.Or(m.Title, "-"))
		}
	})
	if rest := int(list.Total) - len(list.Meetings); rest > 0 {
		fmt.Fprintf(w, "and %d more; use --find or --limit\n", rest)
	}
	return err
}
