package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
)

func userCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "user", Short: "Find, export, sign out and erase users of the meeting service",
		Long: "Find, export, sign out and erase users of the meeting service. For the manual, run:  maille help users",
	}
	req := new(adminpb.UserRequest)
	one := func(name, short string, call userCall, print func(io.Writer, []string, *adminpb.UserReport) error) *cobra.Command {
		sub := adminCommand(&cobra.Command{
			Use: name + " USER", Short: short, Long: short + ". USER is an address or an ID; put -- before an ID that starts with a hyphen.",
			Example: "  maille user " + name + " clerk@example.org", Args: oneArg("the address or ID of a user"),
		}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.UserReport, error) {
			req.User = args[0]
			return call(c, ctx, req)
		}, print)
		cmd.AddCommand(sub)
		return sub
	}
	cmd.AddCommand(userFindCommand())
	one("show", "Show a user's meetings and calls", meshrpc.AdminClient.ShowUser, printUser)
	export := one("export", "Print what is stored about a user, as JSON", exportUser, nil)
	export.PreRunE = func(cmd *cobra.Command, _ []string) error { return cmd.Flags().Set("json", "true") }
	one("sign-out", "Sign a user out of all browsers, and disconnect their calls", meshrpc.AdminClient.SignOutUser, printSignOut)
	transfer := one("transfer", "Give a user's meetings to another user, with their links and files", meshrpc.AdminClient.TransferUser, printTransfer)
	transfer.Example += " --to deputy@example.org"
	transfer.Flags().StringVar(&req.To, "to", "", "address or ID of the new owner")
	_ = transfer.MarkFlagRequired("to") // the flag exists
	erase := one("erase", "Sign a user out, and permanently erase their name, address, calls and attendance",
		meshrpc.AdminClient.EraseUser, printErasure)
	erase.Flags().BoolVar(&req.DeleteMeetings, "delete-meetings", false, "also delete the meetings that the user owns, with their files")
	return cmd
}

type userCall func(meshrpc.AdminClient, context.Context, *adminpb.UserRequest, ...grpc.CallOption) (*adminpb.UserReport, error)

// exportUser leaves out the other hosts of each meeting, because the result is handed to the user.
func exportUser(c meshrpc.AdminClient, ctx context.Context, req *adminpb.UserRequest, _ ...grpc.CallOption) (*adminpb.UserReport, error) {
	r, err := c.ShowUser(ctx, req)
	for _, m := range r.GetMeetings() {
		if m.Organisers = nil; m.Owner != r.User.Id {
			m.Owner, m.OwnerName, m.Organisers = "", "", []string{r.User.Id}
		}
	}
	return r, err
}

func userFindCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use: "find TEXT", Short: "Find users and meetings by name, address, title or link, without regard to accents", Example: "  maille user find town clerk",
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.SearchResponse, error) {
		return c.Search(ctx, &adminpb.SearchRequest{Text: strings.Join(args, " ")})
	}, func(w io.Writer, _ []string, res *adminpb.SearchResponse) (err error) {
		if len(res.Users) == 0 {
			fmt.Fprintln(w, "no users; only those who have signed in are known")
		} else {
			err = table(w, "USER ADDRESS NAME", func(row func(...any)) {
				for _, u := range res.Users {
					row(u.Id, userAddress(u), u.Name)
				}
			})
		}
		if err = cmp.Or(err, printMeetingSection(w, res.Meetings)); res.Truncated {
			fmt.Fprintln(w, "there are more matches; add a word")
		}
		return err
	})
}

func userAddress(u *adminpb.User) string {
	if u.Email != "" && !u.EmailTrusted {
		return u.Email + " (unverified)"
	}
	return cmp.Or(u.Email, "-")
}

func printMeetingSection(w io.Writer, meetings []*adminpb.Meeting) error {
	fmt.Fprintln(w)
	return printMeetings(w, nil, &adminpb.ListMeetingsResponse{Meetings: meetings, Total: uint32(len(meetings))})
}

func printUser(w io.Writer, _ []string, r *adminpb.UserReport) error {
	u := r.User
	fmt.Fprintf(w, "User:       %s\nName:       %s\nAddress:    %s\nColleague:  %t\nCan create: %t\nSign-ins:   %d\n",
		cmp.Or(u.Id, "no account"), cmp.Or(u.Name, "unknown until the next sign-in"), userAddress(u), u.Colleague,
		u.MayCreate, r.SignIns)
	fmt.Fprintf(w, "Attendance: %d entries\nVotes:      %d entries\nMember of:  %d lists\n",
		len(r.Attendance), len(r.Votes), len(r.Memberships))
	err := printMeetingSection(w, r.Meetings)
	fmt.Fprintln(w)
	return cmp.Or(err, printSessions(w, &sessionspb.ListResponse{Sessions: r.Sessions, Coverage: r.Coverage}))
}

func printSignOut(w io.Writer, _ []string, r *adminpb.UserReport) error {
	defer printCoverage(w, r.Coverage)
	live := slices.DeleteFunc(r.Sessions, func(s *sessionspb.Session) bool { return !s.Live })
	_, err := fmt.Fprintf(w, "sign-ins ended: %d; calls disconnected: %d\nto prevent a new sign-in, disable the account at the identity provider\n", r.SignIns, len(live))
	return err
}

func printTransfer(w io.Writer, _ []string, r *adminpb.UserReport) error {
	fmt.Fprintf(w, "meetings transferred to %s: %d\n", cmp.Or(r.User.Name, r.User.Id), len(r.Meetings))
	return printMeetingSection(w, r.Meetings)
}

func printErasure(w io.Writer, _ []string, r *adminpb.UserReport) error {
	fmt.Fprintf(w, "erased the name, address, calls (%d), attendance entries (%d) and votes (%d) of user %s%s\n",
		len(r.Sessions), len(r.Attendance), len(r.Votes), cmp.Or(r.User.Id, r.User.Email), pendingErasure(r.Pending))
	if len(r.Memberships) > 0 {
		fmt.Fprintf(w, "removed the user from %d lists of members\n", len(r.Memberships))
	}
	if len(r.MeetingsWithFiles) > 0 {
		fmt.Fprintf(w, "these meetings of the user have files, which their hosts can delete: %s\n", strings.Join(r.MeetingsWithFiles, ", "))
	}
	_, err := fmt.Fprintln(w, "not erased: the audit log, your backups, and any recording, transcript or minutes until they expire")
	return err
}
