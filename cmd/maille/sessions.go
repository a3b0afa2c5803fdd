package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
)

// sessionPageSize is the largest page that a node returns.
const sessionPageSize = 500

func sessionsCommand() *cobra.Command {
	var a adminFlags
	var period periodFlags
	var limit uint32
	req := new(sessionspb.ListRequest)
	cmd := &cobra.Command{
		Use:   "sessions",
		Short: "Find past and running sessions, and see why a call was poor",
		Long: `Lists sessions from all nodes, newest first, each with a verdict on its quality, and names the nodes
and regions that are missing. A session is one participant's stay in a room, or one failed attempt to join.
For the manual, run:  maille help history`,
		Example: "  maille sessions --identity ada --since 7d\n  maille sessions --room standup --since yesterday --poor",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if req.SinceMs, req.UntilMs, err = period.resolve(time.Now()); err != nil {
				return err
			}
			res, err := listSessions(cmd.Context(), &a, req, int(limit))
			switch {
			case err != nil:
				return err
			case a.asJSON:
				return printJSON(cmd.OutOrStdout(), res)
			}
			return printSessions(cmd.OutOrStdout(), res)
		},
	}
	a.register(cmd)
	period.register(cmd, "")
	cmd.Flags().StringVar(&req.Identity, "identity", "", "only sessions of this identity, or of the user with this name or address")
	cmd.Flags().StringVar(&req.Room, "room", "", "only sessions in this room, or in the meeting with this title, ID or link")
	cmd.Flags().StringVar(&req.Prefix, "network", "", "only sessions from this network: an IP address, a /24 or a /48")
	cmd.Flags().StringVar(&req.Label, "label", "", "only sessions with this usage label")
	cmd.Flags().BoolVar(&req.PoorOnly, "poor", false, "only failed joins, and sessions that were poor at some point")
	cmd.Flags().Uint32Var(&limit, "limit", 100, "maximum number of sessions; 0 lists all")
	cmd.AddCommand(sessionShowCommand(), sessionNetworksCommand(), sessionEraseCommand())
	return cmd
}

// listSessions requests pages until it has limit sessions, or all of them if limit is 0. Each page has its own timeout.
func listSessions(ctx context.Context, a *adminFlags, req *sessionspb.ListRequest, limit int) (*sessionspb.ListResponse, error) {
	all := &sessionspb.ListResponse{Coverage: new(sessionspb.Coverage)}
	for {
		req.PageToken, req.Limit = all.NextPageToken, sessionPageSize
		if limit > 0 {
			req.Limit = uint32(min(limit-len(all.Sessions), sessionPageSize))
		}
		var page *sessionspb.ListResponse
		if err := a.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) (err error) {
			page, err = c.ListSessions(ctx, req)
			return err
		}); err != nil {
			return nil, err
		}
		all.Sessions, all.NextPageToken = append(all.Sessions, page.Sessions...), page.NextPageToken
		mergeCoverage(all.Coverage, page.Coverage)
		if all.NextPageToken == "" || limit > 0 && len(all.Sessions) >= limit {
			return all, nil
		}
	}
}

func mergeCoverage(all, page *sessionspb.Coverage) {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(append(a, b...)))) }
	all.Unreachable = union(all.Unreachable, page.GetUnreachable())
	all.Disabled = union(all.Disabled, page.GetDisabled())
	all.WithheldRegions = union(all.WithheldRegions, page.GetWithheldRegions())
}

func printSessions(w io.Writer, res *sessionspb.ListResponse) error {
	defer printCoverage(w, res.Coverage)
	if len(res.Sessions) == 0 {
		fmt.Fprintln(w, "no sessions found; an application's identities and room names must match exactly")
		return nil
	}
	header, hasLabels := "SESSION STARTED DURATION IDENTITY ROOM NODE QUALITY VERDICT", false
	if slices.ContainsFunc(res.Sessions, func(s *sessionspb.Session) bool { return s.Label != "" }) {
		header, hasLabels = strings.Replace(header, "IDENTITY", "IDENTITY LABEL", 1), true
	}
	err := table(w, header, func(row func(...any)) {
		for _, s := range res.Sessions {
			cells := []any{s.Sid, time.UnixMilli(s.StartMs).Format("Jan 02 15:04"), sessionDuration(s), labelled(s.Identity, s.UserName)}
			if hasLabels {
				cells = append(cells, cmp.Or(s.Label, "-"))
			}
			row(append(cells, labelled(s.Room, s.Title), s.Node, sessionQuality(s), sessionVerdict(s))...)
		}
	})
	fmt.Fprintln(w, "\nfor details:  maille sessions show SESSION")
	if res.NextPageToken != "" {
		fmt.Fprintf(w, "these are the newest %d; for older sessions, raise --limit or set --until\n", len(res.Sessions))
	}
	return err
}

// sessionVerdict names a crash first, because the measurements before it can be good.
func sessionVerdict(s *sessionspb.Session) string {
	if s.Ending.GetCrash() {
		return s.Ending.Text + " " + s.Verdict.GetText()
	}
	return s.Verdict.GetText()
}

func labelled(id, label string) string {
	if label == "" {
		return cmp.Or(id, "-")
	}
	return id + " (" + label + ")"
}

// printCoverage names the nodes and regions whose sessions are missing from a result.
func printCoverage(w io.Writer, c *sessionspb.Coverage) {
	note := func(format string, names []string) {
		if len(names) > 0 {
			fmt.Fprintf(w, "incomplete: "+format+"\n", strings.Join(names, ", "))
		}
	}
	note("cannot read the history of %s; check `maille status`", c.GetUnreachable())
	note("session history is turned off on %s (history.enabled)", c.GetDisabled())
	note("some sessions may not leave %s; run this command on a node there", c.GetWithheldRegions())
}

func sessionDuration(s *sessionspb.Session) string {
	d := uptime(max(s.EndMs-s.StartMs, 0))
	if s.Live {
		return d + " (live)"
	}
	return d
}

func sessionQuality(s *sessionspb.Session) string {
	switch {
	case s.Totals.GetSampledMs() == 0 && s.JoinFailure != "":
		return "FAILED"
	case s.Totals.GetSampledMs() == 0 && s.Verdict.GetQuality() == sessionspb.Quality_GOOD:
		return "-"
	}
	return formatQuality(s.Verdict.GetQuality())
}

// formatQuality leaves only POOR in capitals, so that it stands out in a column.
func formatQuality(q sessionspb.Quality) string {
	if q == sessionspb.Quality_POOR {
		return q.String()
	}
	return strings.ToLower(q.String())
}

func sessionNetworksCommand() *cobra.Command {
	var period periodFlags
	req := new(sessionspb.NetworksRequest)
	cmd := adminCommand(&cobra.Command{
		Use:     "networks",
		Short:   "List the client networks with the most poor time and failed joins",
		Example: "  maille sessions networks --since 7d",
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) (err error) {
			req.SinceMs, req.UntilMs, err = period.resolve(time.Now())
			return err
		},
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*sessionspb.NetworksResponse, error) {
		return c.ListNetworks(ctx, req)
	}, printNetworks)
	period.register(cmd, "24h")
	cmd.Flags().Uint32Var(&req.Limit, "limit", 20, "maximum number of networks, up to 500")
	return cmd
}

func printNetworks(w io.Writer, _ []string, res *sessionspb.NetworksResponse) error {
	defer printCoverage(w, res.Coverage)
	if len(res.Networks) == 0 {
		fmt.Fprintln(w, "no sessions in this period")
		return nil
	}
	err := table(w, "NETWORK POOR-TIME POOR-SHARE SESSIONS POOR-SESSIONS FAILED-JOINS MEAN-RTT REGIONS", func(row func(...any)) {
		for _, n := range res.Networks {
			t, share := n.Totals, "-"
			if t.GetSampledMs() > 0 {
				share = fmt.Sprintf("%.1f%%", 100*float64(t.PoorMs)/float64(t.SampledMs))
			}
			row(n.Prefix, uptime(t.GetPoorMs()), share, n.Sessions, n.PoorSessions, n.FailedJoins,
				rtt(float64(t.GetRttSumMs())/float64(max(t.GetRttSamples(), 1))), strings.Join(n.Regions, ","))
		}
	})
	fmt.Fprintln(w, "\nfor the sessions of one network:  maille sessions --network NETWORK")
	return err
}

func sessionEraseCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "erase IDENTITY",
		Short:   "Permanently erase one participant's session history on all nodes",
		Example: "  maille sessions erase ada",
		Args:    oneArg("the identity of a participant"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*sessionspb.EraseResponse, error) {
		return c.EraseSessions(ctx, &sessionspb.EraseRequest{Identity: args[0]})
	}, func(w io.Writer, args []string, res *sessionspb.EraseResponse) error {
		format := "erased the session history of %s%s\nsummaries that were already sent to the log or to OTLP are not erased\n"
		if res.NothingFound {
			format = "found no session history of %s to erase%s\nuse an exact identity, or the address of a user\n"
		}
		_, err := fmt.Fprintf(w, format, escape(args[0]), pendingErasure(res.Pending))
		return err
	})
}

func pendingErasure(nodes []string) string {
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf(", except on %s, which will erase it once running and connected", strings.Join(nodes, ", "))
}
