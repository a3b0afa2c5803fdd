package sessions

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	pb "maille/proto/sessions"
)

// summarize sends an ended part to the log and to the OTLP collector. It takes ownership of p.
func (s *Service) summarize(p *pb.Session) {
	if !s.erased().Apply(p, nil) {
		return
	}
	fields := summary(assemble([]*pb.Session{p}))
	s.deps.Log.LogAttrs(context.Background(), slog.LevelInfo, "session summary", fields...)
	s.deps.Export("session", time.UnixMilli(p.StartMs), time.UnixMilli(p.EndMs), fields)
}

// summary returns the fields that docs/sessions.md lists, without the empty ones.
func summary(p *pb.Session) []slog.Attr {
	c, t, v := p.Client, p.Totals, p.Verdict
	versioned := func(key, name, version string) slog.Attr {
		return slog.String(key, strings.TrimSpace(name+" "+version))
	}
	fields := []slog.Attr{
		slog.String("room", p.Room), slog.String("room_sid", p.RoomSid), slog.String("identity", p.Identity), slog.String("sid", p.Sid),
		slog.String("label", p.Label),
		versioned("sdk", c.GetSdk(), c.GetVersion()), versioned("browser", c.GetBrowser(), c.GetBrowserVersion()),
		versioned("os", c.GetOs(), c.GetOsVersion()),
		slog.String("prefix", p.Prefix), slog.String("transport", p.Transport),
		slog.String("dtls_version", p.DtlsVersion), slog.String("key_exchange", p.KeyExchange),
		slog.String("region", p.Region), slog.String("entry_node", p.EntryNode), slog.String("placement", p.Placement),
		slog.Int64("duration_ms", p.EndMs-p.StartMs), slog.Int64("resumes", int64(p.Resumes)),
		slog.String("reason", p.LeaveReason), slog.String("join_failure", p.JoinFailure), slog.String("join_trace_id", p.TraceId),
		slog.Int64("rtt_ms", t.RttSumMs/max(t.RttSamples, 1)), slog.Int64("fair_ms", t.FairMs), slog.Int64("poor_ms", t.PoorMs),
		slog.String("quality", v.Quality.String()), slog.String("cause", v.Cause.String()),
		slog.String("culprit", v.Culprit), slog.String("verdict", v.Text),
	}
	for _, step := range p.JoinSteps {
		fields = append(fields, slog.Int64("join_"+strings.ToLower(strings.ReplaceAll(step.Name, " ", "_"))+"_ms", int64(step.DurationMs)))
	}
	return slices.DeleteFunc(fields, func(a slog.Attr) bool { return a.Value.Equal(slog.StringValue("")) })
}
