package standalone

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/mesh/identity"
	"maille/node/config"
	"maille/node/feature"
	adminpb "maille/proto/admin"
	"maille/relay/fault"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func addrs(list ...string) (out []netip.Addr) {
	for _, a := range list {
		out = append(out, netip.MustParseAddr(a))
	}
	return out
}

// host returns a machine without /etc/maille and /var/lib/maille.
func host(name string, own ...string) machine {
	return machine{
		hostName: name, root: true,
		exists:    func(path string) bool { return strings.HasPrefix(path, os.TempDir()) && exists(path) },
		addresses: func() []netip.Addr { return addrs(own...) },
	}
}

func onlyKeys(t *testing.T) config.Config {
	c := config.Default()
	c.DataDir, c.Keys = filepath.Join(t.TempDir(), "data"), map[string]string{"APIa": strings.Repeat("s", 32)}
	return c
}

// start does what maille serve does before it opens any port.
func start(t *testing.T, m machine, c config.Config) (_ config.Config, created bool) {
	t.Helper()
	c, err := m.complete(t.Context(), c)
	must(t, err)
	must(t, c.Check())
	if !c.Standalone() {
		t.Fatal("not standalone")
	}
	created, err = Prepare(c)
	must(t, err)
	return c, created
}

func TestIdentitySurvivesNewHostNameAndAddress(t *testing.T) {
	given := onlyKeys(t)
	must(t, os.MkdirAll(filepath.Join(given.DataDir, "identity.new123"), 0o700)) // left by a crash
	first, created := start(t, host("Meet_01.example.org", "192.0.2.10"), given)
	if !created || first.Name != "meet-01" || first.Region != DefaultRegion || first.BootstrapExpect != 1 || len(first.Warnings()) > 0 {
		t.Fatalf("created %v: %s%q", created, first.Text(), first.Warnings())
	}
	second, created := start(t, host("3f2a9c", "10.0.0.7"), given)
	if created || second.Name != first.Name || !bytes.Equal(second.GossipKeys[0], first.GossipKeys[0]) || second.Advertise != "10.0.0.7" {
		t.Errorf("created %v: %s", created, second.Text())
	}
	if w := second.Warnings(); len(w) != 1 || !strings.Contains(w[0], "10.0.0.7, a private address") {
		t.Errorf("warnings: %q", w)
	}

	given.Region = "paris"
	third, _ := start(t, host("a"), given)
	id, err := identity.LoadDir(third.CertsDir)
	must(t, err)
	if id.Self().Region != "paris" {
		t.Errorf("the certificate is for %+v", id.Self())
	}
	given.Name = "paris-1"
	if _, err := host("a").complete(t.Context(), given); err == nil || !strings.Contains(err.Error(), "set name: meet-01") {
		t.Errorf("a new name: %v", err)
	}
}

func TestMeshMemberNeverCreatesIdentity(t *testing.T) {
	for name, change := range map[string]func(*config.Config, *machine){
		"seeds":            func(c *config.Config, _ *machine) { c.Seeds = []string{"192.0.2.20:7946"} },
		"gossip_keys":      func(c *config.Config, _ *machine) { c.GossipKeys = config.Keyring{make([]byte, 32)} },
		"bootstrap_expect": func(c *config.Config, _ *machine) { c.BootstrapExpect = 3 },
		"certs_dir":        func(c *config.Config, _ *machine) { c.CertsDir = filepath.Join(c.DataDir, "unmounted") },
		"certificates":     func(c *config.Config, m *machine) { m.exists = func(p string) bool { return p == c.CertsDir } },
		"Raft data": func(c *config.Config, _ *machine) {
			must(t, os.MkdirAll(c.DataDir, 0o700))
			must(t, os.WriteFile(filepath.Join(c.DataDir, "raft.db"), nil, 0o600))
		},
		"seeds after running alone": func(c *config.Config, m *machine) {
			start(t, *m, *c)
			c.Seeds = []string{"192.0.2.20:7946"}
		},
	} {
		c, m := onlyKeys(t), host("a", "192.0.2.10")
		change(&c, &m)
		got, err := m.complete(t.Context(), c)
		if err != nil || got.Standalone() || !bytes.Equal(got.Text(), c.Text()) || got.Validate() == nil {
			t.Errorf("%s: %v\n%s", name, err, got.Text())
		}
	}
}

func TestOwnStoreStaysOutOfOtherMesh(t *testing.T) {
	c, m := onlyKeys(t), host("a")
	start(t, m, c)
	ca, err := identity.NewCA("maille", 0)
	must(t, err)
	c.Name, c.CertsDir = "a", t.TempDir()
	must(t, issue(ca, c, c.CertsDir))
	if _, err := m.complete(t.Context(), c); err == nil || !strings.Contains(err.Error(), "mv "+c.DataDir) {
		t.Error(err)
	}
}

func TestDamagedIdentityIsNotReplaced(t *testing.T) {
	c, m := onlyKeys(t), host("a")
	start(t, m, c)
	must(t, os.WriteFile(filepath.Join(c.IdentityDir(), savedFile), nil, 0o600))
	if _, err := m.complete(t.Context(), c); err == nil || !strings.Contains(err.Error(), "from a backup") {
		t.Error(err)
	}
}

func TestDataDirOfUser(t *testing.T) {
	m, system := host("a"), config.Default().DataDir
	m.stateHome = "/home/ann/.local/state"
	asRoot := m.dataDir(system)
	m.root = false
	asUser := m.dataDir(system)
	m.exists = func(string) bool { return true }
	if asRoot != system || asUser != "/home/ann/.local/state/maille" || m.dataDir(system) != system {
		t.Errorf("root: %s, user: %s, user with %s: %s", asRoot, asUser, system, m.dataDir(system))
	}
}

func TestAdvertise(t *testing.T) {
	const domain = "meet.example.org"
	for _, tt := range []struct {
		bind, own, domain, resolves string
		err                         error
		want                        string
	}{
		{own: "fe80::1 192.0.2.10 10.0.0.7", domain: domain, want: "192.0.2.10"},
		{own: "127.0.0.1", want: "127.0.0.1"},
		{bind: "10.0.0.8", own: "192.0.2.10", want: "10.0.0.8"},
		{bind: "0.0.0.0", own: "2001:db8::1 10.0.0.7", want: "10.0.0.7"},
		{own: "10.0.0.7", domain: domain, resolves: "192.0.2.10", want: domain},
		{own: "10.0.0.7", domain: domain, resolves: "127.0.1.1", want: "10.0.0.7"},
		{own: "10.0.0.7", domain: domain, err: &net.DNSError{IsNotFound: true}, want: "10.0.0.7"},
		{own: "10.0.0.7", domain: domain, err: &net.DNSError{IsTimeout: true}, want: domain},
	} {
		m := host("a", strings.Fields(tt.own)...)
		m.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
			return addrs(strings.Fields(tt.resolves)...), tt.err
		}
		if got := m.advertise(t.Context(), config.Config{Bind: tt.bind, HTTPS: config.HTTPS{Domain: tt.domain}}); got != tt.want {
			t.Errorf("%+v: %s", tt, got)
		}
	}
	const routes = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\n" +
		"docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\n" +
		"wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\n" +
		"eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\n"
	if got := defaultInterface(routes); got != "eth0" {
		t.Errorf("default route: %q", got)
	}
}

func TestBothFamiliesAreAdvertised(t *testing.T) {
	const dual = "::1 192.0.2.10 10.0.0.7 fe80::1 fd00::1 2001:db8::1 2001:db8::2"
	for _, tt := range []struct{ own, bind, advertise, extra, want string }{
		{own: dual, want: "2001:db8::1"},
		{own: dual, bind: "::", want: "2001:db8::1"},
		{own: dual, bind: "0.0.0.0"},
		{own: dual, advertise: "198.51.100.7"},
		{own: dual, extra: "10.0.0.7", want: "10.0.0.7"},
		{own: "2001:db8::1 10.0.0.7", want: "10.0.0.7"},
		{own: "192.0.2.10 fe80::1"},
	} {
		c := onlyKeys(t)
		c.Bind, c.Advertise, c.AdvertiseExtra = tt.bind, tt.advertise, strings.Fields(tt.extra)
		c, err := host("a", strings.Fields(tt.own)...).complete(t.Context(), c)
		if must(t, err); strings.Join(c.AdvertiseExtra, " ") != tt.want {
			t.Errorf("%+v: got %v", tt, c.AdvertiseExtra)
		}
	}
}

type members struct {
	size    atomic.Int32
	changed func()
}

func (m *members) Size() int           { return int(m.size.Load()) }
func (m *members) OnMembers(fn func()) { m.changed = fn }

func run(t *testing.T, c config.Config) (*Service, *members) {
	log, nodes := slog.New(slog.DiscardHandler), new(members)
	nodes.size.Store(1)
	s := New(feature.Deps{Config: c, Log: log, Faults: fault.NewMonitor(log), Problems: func(func() []*adminpb.Problem) {}}, nodes)
	s.Start()
	t.Cleanup(func() { must(t, s.Close()) })
	return s, nodes
}

func TestRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		given := onlyKeys(t)
		start(t, host("a"), given)
		time.Sleep(2 * identity.DefaultTTL) // the machine is off
		c, _ := start(t, host("a"), given)
		id, err := identity.LoadRenewed(c.CertsDir, c.RenewedCert())
		must(t, err)
		first := id.Expires()
		time.Sleep(identity.DefaultTTL - renewBefore - 3*renewInterval)
		run(t, c)
		time.Sleep(2 * renewInterval)
		if !id.Expires().Equal(first) {
			t.Error("renewed too early")
		}
		synctest.Sleep(2 * renewInterval)
		operator, err := identity.LoadOperator(c.CertsDir)
		must(t, err)
		if !id.Expires().After(first) || !operator.Expires().After(first) {
			t.Errorf("the node's certificate expires on %v, the operator's on %v", id.Expires(), operator.Expires())
		}
	})
}

func TestGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		given := onlyKeys(t)
		c, _ := start(t, host("a"), given)
		s, nodes := run(t, c)
		if p := s.problems(); len(p) > 0 {
			t.Errorf("alone: %v", p)
		}
		nodes.size.Store(2)
		nodes.changed()
		synctest.Wait()
		if p := s.problems(); len(p) != 1 {
			t.Errorf("with the CA key: %v", p)
		}

		other, err := identity.NewCA("maille", 0)
		must(t, err)
		taken := t.TempDir()
		must(t, other.SaveDir(taken))
		for _, to := range []string{c.CertsDir, taken, filepath.Join(c.CertsDir, savedFile)} {
			if err := identity.MoveCA(c.CertsDir, to); err == nil || !identity.HasCAKey(c.CertsDir) {
				t.Fatalf("export to %s: %v", to, err)
			}
		}
		must(t, identity.MoveCA(c.CertsDir, filepath.Join(t.TempDir(), "ca")))
		if p := s.problems(); len(p) > 0 {
			t.Errorf("after the export: %v", p)
		}

		for _, given.Seeds = range [][]string{nil, {"192.0.2.20:7946"}} {
			if again, created := start(t, host("a", "192.0.2.10"), given); created || again.BootstrapExpect != 0 {
				t.Errorf("seeds %v: created %v, bootstrap_expect %d", given.Seeds, created, again.BootstrapExpect)
			}
		}
	})
}
