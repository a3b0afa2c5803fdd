package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
)

// sampleRowLimit keeps the samples of a long session on one screen.
const sampleRowLimit = 24

func sessionShowCommand() *cobra.Command {
	var all bool
	cmd := adminCommand(&cobra.Command{
		Use:     "show SESSION",
		Short:   "Show one session's verdict, client, nodes, join steps and measurements",
		Example: "  maille sessions show PA_7Gk2mXq9TzLw",
		Args:    oneArg("a session ID, which `maille sessions` lists"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*sessionspb.ShowResponse, error) {
		res, err := c.ShowSession(ctx, &sessionspb.ShowRequest{Sid: args[0]})
		if err == nil && res.Session == nil {
			var b strings.Builder
			fmt.Fprintf(&b, "session %q not found; it may have expired or been erased\n", args[0])
			printCoverage(&b, res.Coverage)
			err = errors.New(strings.ReplaceAll(strings.TrimSpace(b.String()), "\n", "; "))
		}
		return res, err
	}, func(w io.Writer, _ []string, res *sessionspb.ShowResponse) error {
		defer printCoverage(w, res.Coverage)
		printSessionFacts(w, res.Session)
		return errors.Join(printLegs(w, res.Session), printSamples(w, res.Samples, all))
	})
	cmd.Flags().BoolVar(&all, "all", false, "list every sample, even of a long session")
	return cmd
}

func printSessionFacts(w io.Writer, s *sessionspb.Session) {
	fact := func(name string, parts ...string) {
		for i := range parts {
			parts[i] = strings.TrimSpace(parts[i])
		}
		if parts = slices.DeleteFunc(parts, func(p string) bool { return p == "" }); len(parts) > 0 {
			fmt.Fprintf(w, "%-13s %s\n", name, strings.Join(parts, ", "))
		}
	}
	fact("session", s.Sid)
	fact("identity", labelled(s.Identity, s.UserName))
	fact("label", s.Label)
	fact("room", labelled(s.Room, s.Title), s.RoomSid)
	fact("quality", sessionQuality(s))
	fact("verdict", s.Verdict.GetText())
	for _, f := range s.Findings {
		fact("cause", fmt.Sprintf("%s: poor for %s, fair for %s", formatCause(f.Cause, f.Culprit), uptime(f.PoorMs), uptime(f.FairMs)))
	}
	fact("started", time.UnixMilli(s.StartMs).Format(time.DateTime+" MST"))
	fact("duration", sessionDuration(s))
	if c := s.Client; c != nil {
		fact("client", c.Sdk+" "+c.Version, c.Browser+" "+c.BrowserVersion, c.Os+" "+c.OsVersion, c.Device, c.Network)
	}
	var steps []string
	for _, step := range s.JoinSteps {
		steps = append(steps, fmt.Sprintf("%s %dms", step.Name, step.DurationMs))
	}
	fact("join steps", steps...)
	if s.Totals.GetSampledMs() > 0 { // otherwise the verdict describes it
		fact("join failure", s.JoinFailure)
	}
	fact("resumes", fmt.Sprint(s.Resumes))
	// A v1.4.0 node sends only the codes of events, leave reasons and placements.
	for _, e := range s.Events {
		fact("event", timeOfDay(e.TimeMs)+" "+cmp.Or(e.Text, e.Name+" "+e.Detail))
	}
	fact("leave reason", cmp.Or(s.Ending.GetText(), s.LeaveReason))
	fact("trace", s.TraceId)
}

func printLegs(w io.Writer, s *sessionspb.Session) error {
	fmt.Fprintln(w)
	return table(w, "FROM NODE REGION ENTRY-NODE NETWORK TRANSPORT DTLS KEY-EXCHANGE WHY-THIS-NODE", func(row func(...any)) {
		for _, l := range s.Legs {
			row(timeOfDay(l.StartMs), l.Node, l.Region, cmp.Or(l.EntryNode, "-"), cmp.Or(l.Prefix, "-"), cmp.Or(l.Transport, "-"),
				cmp.Or(l.DtlsVersion, "-"), cmp.Or(l.KeyExchange, "-"), cmp.Or(l.PlacementText, l.Placement, "-"))
		}
	})
}

func printSamples(w io.Writer, samples []*sessionspb.Sample, all bool) error {
	if len(samples) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	perRow := 1
	if !all && len(samples) > sampleRowLimit {
		perRow = (len(samples) + sampleRowLimit - 1) / sampleRowLimit
		fmt.Fprintf(w, "each row is the worst of %d samples; to list every sample, add --all\n", perRow)
	}
	return table(w, "TIME QUALITY RTT LOSS-UP/DOWN KBIT/S-UP/DOWN ESTIMATE LAYER-SENT/WANTED CPU SHED LINK CAUSE", func(row func(...any)) {
		for group := range slices.Chunk(samples, perRow) {
			s := slices.MaxFunc(group, func(a, b *sessionspb.Sample) int {
				return cmp.Or(cmp.Compare(a.Quality, b.Quality), cmp.Compare(a.UpLossPermille+a.DownLossPermille, b.UpLossPermille+b.DownLossPermille))
			})
			row(timeOfDay(s.TimeMs), formatQuality(s.Quality), formatKnown(s.RttMs, "ms"),
				formatPermille(s.UpLossPermille)+" / "+formatPermille(s.DownLossPermille), fmt.Sprintf("%d / %d", s.UpKbps, s.DownKbps),
				formatKnown(s.EstimateKbps, ""), formatLayers(s), fmt.Sprintf("%d%%", s.NodeCpuPercent), s.NodeShedLevel, formatLink(s), formatCause(s.Cause, s.Culprit))
		}
	})
}

func timeOfDay(ms int64) string { return time.UnixMilli(ms).Format(time.TimeOnly) }

func formatPermille(n uint32) string { return fmt.Sprintf("%g%%", float64(n)/10) }

// formatKnown formats a measurement for which 0 means unknown.
func formatKnown(n uint32, unit string) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n, unit)
}

func formatLink(s *sessionspb.Sample) string {
	switch {
	case s.LinkPeer == "":
		return "-"
	case s.LinkDown:
		return s.LinkPeer + " DOWN"
	}
	return fmt.Sprintf("%s %dms, %s lost", s.LinkPeer, s.LinkRttMs, formatPermille(s.LinkLossPermille))
}

func formatLayers(s *sessionspb.Sample) string {
	if s.LayerWanted == 0 {
		return "-"
	}
	names := [...]string{"none", "low", "medium", "high"}
	const highest = uint32(len(names) - 1)
	return names[min(s.LayerSent, highest)] + " / " + names[min(s.LayerWanted, highest)]
}

func formatCause(c sessionspb.Cause, culprit string) string {
	if c == sessionspb.Cause_NONE {
		return "-"
	}
	text := strings.ToLower(strings.ReplaceAll(c.String(), "_", " "))
	if culprit != "" {
		text += " (" + culprit + ")"
	}
	return text
}
