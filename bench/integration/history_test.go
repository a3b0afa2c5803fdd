package integration

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"maille/bench/load/client"
	"maille/mesh/identity"
	"maille/mesh/rpc"
	"maille/node"
	"maille/node/config"
	"maille/proto/livekit"
	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
)

// operatorClient connects to a node's cluster port as the operator olga.
func (c *Cluster) operatorClient(name string) meshrpc.AdminClient {
	id, err := c.ca.IssueSpec(identity.CertSpec{Name: "olga", Role: identity.Operator})
	check(c.t, err)
	pool := &rpc.Pool{Net: c.Nodes[name].Host, Identity: id}
	c.t.Cleanup(func() { _ = pool.Close() })
	conn, err := pool.Conn(name, c.Nodes[name].Host.IP().String()+":7884")
	check(c.t, err)
	return meshrpc.NewAdminClient(conn)
}

// A session that a drain has moved is listed once and summarised. It is then erased while its first node is down.
func TestHistoryOfMovedSession(t *testing.T) {
	t.Setenv("OTEL_TRACES_SAMPLER", "always_off")
	synctest.Test(t, func(t *testing.T) {
		log, spans, auditDir := new(logBuffer), new(collector), t.TempDir()
		c := start(t, 461, 5*time.Millisecond, func(o *node.Options) {
			o.Log, o.Spans, o.Config.Audit.Dir = slog.New(slog.NewTextHandler(log, nil)), spans, auditDir
		}, "paris", "lyon", "brest")
		paris, operator := c.Nodes["paris"], c.operatorClient("lyon")
		ann, moved := c.joinMigratable("paris", "annabelle"), make(chan *Client, 1)
		time.Sleep(6 * time.Second)
		go func() {
			ann.Ends("MIGRATION RESUME")
			moved <- c.resumeVia("lyon", ann)
			ann.Drop()
		}()
		paris.Node.Drain(t.Context())
		time.Sleep(6 * time.Second)
		(<-moved).Close()
		time.Sleep(time.Second)

		res, err := operator.ListSessions(t.Context(), &sessionspb.ListRequest{Identity: "annabelle"})
		if s := res.GetSessions(); len(s) != 1 || len(s[0].Legs) != 2 || s[0].Legs[0].LeaveReason != "MIGRATION" || s[0].LeaveReason != "CLIENT_INITIATED" {
			t.Fatalf("got %v, %v", res, err)
		}
		c.Stop(paris)
		files := filepath.Join(paris.options.Config.DataDir, "history")
		erased, err := operator.EraseSessions(t.Context(), &sessionspb.EraseRequest{Identity: "annabelle"})
		if !slices.Equal(erased.GetPending(), []string{"paris"}) || !anyFileContains(files, "annabelle") {
			t.Fatalf("got %v, %v", erased, err)
		}
		c.Restart(paris)
		c.waitFor(time.Minute, "the erasure on paris", func() bool { return !anyFileContains(files, "annabelle") })
		c.Close()

		for _, method := range []string{"ListSessions", "EraseSessions"} {
			if !anyFileContains(auditDir, `"participant":"annabelle","caller":"operator olga","method":"`+method) {
				t.Errorf("the audit log lacks %s", method)
			}
		}
		if !regexp.MustCompile(`session summary.* identity=annabelle .* prefix=[\d.]+\.0/24 .* reason=CLIENT_INITIATED`).MatchString(log.String()) {
			t.Errorf("no summary in the log:\n%s", log)
		}
		if len(spans.spans) != 2 || !slices.ContainsFunc(spans.spans, func(s tracetest.SpanStub) bool { return attribute(s, "reason") == "CLIENT_INITIATED" }) {
			t.Errorf("exported %v, want a summary of each leg", spans.spans)
		}
	})
}

func anyFileContains(dir, text string) bool {
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	return slices.ContainsFunc(files, func(name string) bool {
		b, _ := os.ReadFile(name)
		return bytes.Contains(b, []byte(text))
	})
}

// A refused join is recorded in the room's region instead of on its entry node, and only if its token is authentic.
func TestHistoryOfRefusedJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 462, 5*time.Millisecond, func(c *config.Config) { c.Room.AutoCreate.Off = true }, "paris", "lyon")
		time.Sleep(2 * time.Second) // the leader records the nodes' regions
		for _, token := range []string{c.Token(regionClaims("cabinet", "ann", "paris")), c.Token(regionClaims("cabinet", "bob", "")) + "A"} {
			if _, err := c.Connect("lyon", client.Options{Token: token, SDK: livekit.ClientInfo_JS}, ""); err == nil {
				t.Fatal("the join was not refused")
			}
		}
		time.Sleep(time.Second)
		res, err := c.Nodes["paris"].Node.Admin().ListSessions(t.Context(), new(sessionspb.ListRequest))
		if s := res.GetSessions(); len(s) != 1 || s[0].Identity != "ann" || s[0].Node != "paris" || s[0].EntryNode != "lyon" {
			t.Errorf("paris lists %v, %v", res, err)
		}
		res, err = c.Nodes["lyon"].Node.Admin().ListSessions(t.Context(), new(sessionspb.ListRequest))
		if len(res.GetSessions()) != 0 || !slices.Equal(res.GetCoverage().GetWithheldRegions(), []string{"paris"}) {
			t.Errorf("lyon lists %v, %v", res, err)
		}
	})
}
