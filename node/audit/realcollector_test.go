package audit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh"
	"maille/node/config"
)

// realCollectors skips a test unless it was asked for, and returns a directory whose path is short enough for sockets.
func realCollectors(t *testing.T) string {
	if os.Getenv("REAL_COLLECTORS") == "" {
		t.Skip("set REAL_COLLECTORS=1; it needs root, rsyslog, rsyslog-gnutls, systemd and openssl")
	}
	t.Parallel()
	dir, err := os.MkdirTemp("", "audit")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// daemon starts a program, which runs until stop is called or the test ends.
func daemon(t *testing.T, args ...string) (stop func()) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	stop = func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	t.Cleanup(stop)
	return stop
}

// sendAndCompare logs entries, calls meanwhile, and waits until the collector has stored the lines of the node's file.
func sendAndCompare(t *testing.T, n *testNode, dir string, meanwhile func(), stored func() string) {
	t.Helper()
	before, _ := n.stats()
	entries := append(forgeries(), slices.Repeat([]Entry{{Event: Leave, Participant: "ann"}}, 500)...)
	for _, e := range entries {
		n.log.Write(e)
	}
	until(t, "the file is written", func() bool {
		written, _ := n.stats()
		return written == before+uint64(len(entries))
	})
	meanwhile()
	want, _ := lines(t, dir)
	var got []string
	defer func() { t.Logf("the collector has %d lines for %d in the file", len(got), len(want)) }()
	until(t, "the collector has the last line", func() bool {
		got = slices.Collect(strings.Lines(stored()))
		return slices.Contains(got, want[len(want)-1])
	})
	forged := slices.ContainsFunc(got, func(line string) bool { return !slices.Contains(want, line) })
	if r := verifyCopy(t, got); forged || r.Bad != nil || r.Lines != len(want) || r.Lost != 0 {
		t.Errorf("forged lines: %v; %+v", forged, r)
	}
}

func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

// selfSigned writes NAME.crt and NAME.key for 127.0.0.1.
func selfSigned(t *testing.T, name string) {
	must(t, exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN="+filepath.Base(name), "-addext", "subjectAltName=IP:127.0.0.1",
		"-keyout", name+".key", "-out", name+".crt").Run())
}

func freePort(t *testing.T) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	return fmt.Sprint(ln.Addr().(*net.TCPAddr).Port)
}

// rsyslogInputs holds the configuration for each transport. None of them opens the machine's /dev/log.
var rsyslogInputs = map[string]string{
	"unix": `module(load="imuxsock" SysSock.Use="off") input(type="imuxsock" Socket="DIR/log")`,
	"udp":  `module(load="imudp") input(type="imudp" address="127.0.0.1" port="PORT")`,
	"tcp":  `module(load="imtcp") input(type="imtcp" address="127.0.0.1" port="PORT")`,
	"tls": `global(DefaultNetstreamDriverCAFile="DIR/client.crt"
			DefaultNetstreamDriverCertFile="DIR/server.crt" DefaultNetstreamDriverKeyFile="DIR/server.key")
		module(load="imtcp" StreamDriver.Name="gtls" StreamDriver.Mode="1" StreamDriver.AuthMode="x509/certvalid")
		input(type="imtcp" address="127.0.0.1" port="PORT")`,
}

// rsyslogOutput is the rule of docs/operate.md, with a check of the facility.
const rsyslogOutput = `
template(name="line" type="string" string="%$.line%\n")
template(name="file" type="string" string="DIR/copy/%hostname%-%$now-utc%.jsonl")
if $programname == "maille-audit" and prifilt("local3.info") then {
	set $.line = ltrim($msg);
	action(type="omfile" dynaFile="file" template="line")
	stop
}
`

// rsyslog stores exactly the lines of the node's file, although it starts late and is killed in between.
func TestRealRsyslog(t *testing.T) {
	for transport, input := range rsyslogInputs {
		t.Run(transport, func(t *testing.T) {
			dir, port := realCollectors(t), freePort(t)
			cfg := config.Audit{Dir: dir + "/audit", Forward: transport + "://127.0.0.1:" + port, Facility: "local3"}
			switch transport {
			case "unix":
				cfg.Forward = "unix://" + dir + "/log"
			case "tls":
				selfSigned(t, dir+"/server")
				selfSigned(t, dir+"/client")
				cfg.TLSCA, cfg.TLSCert, cfg.TLSKey = dir+"/server.crt", dir+"/client.crt", dir+"/client.key"
			}
			text := strings.NewReplacer("DIR", dir, "PORT", port).Replace(input + rsyslogOutput)
			must(t, errors.Join(os.WriteFile(dir+"/conf", []byte(text), 0o600), os.Mkdir(dir+"/copy", 0o700)))
			var stop func()
			start := func() { stop = daemon(t, "rsyslogd", "-n", "-iNONE", "-f", dir+"/conf") }
			stored := func() string {
				all, _ := lines(t, dir+"/copy")
				return strings.Join(all, "")
			}
			n := startNode(t, mesh.OS, dir, cfg)
			defer n.Close()
			sendAndCompare(t, n, cfg.Dir, start, stored)
			stop()
			sendAndCompare(t, n, cfg.Dir, start, stored)
			if transport == "tls" {
				checkRejectedCertificates(t, cfg)
			}
		})
	}
}

// checkRejectedCertificates checks that a line does not count as delivered if either side rejects the other.
func checkRejectedCertificates(t *testing.T, valid config.Audit) {
	for _, cfg := range []config.Audit{
		{Forward: valid.Forward, TLSCA: valid.TLSCA},
		{Forward: valid.Forward, TLSCA: valid.TLSCert, TLSCert: valid.TLSCert, TLSKey: valid.TLSKey},
	} {
		data := t.TempDir()
		n := startNode(t, mesh.OS, data, cfg)
		n.log.Write(Entry{Event: Join})
		must(t, n.Close())
		if gap, err := os.ReadFile(data + "/audit-gap.json"); !strings.Contains(string(gap), `"lost":1,`) {
			t.Errorf("%+v: the gap is %q: %v", cfg, gap, err)
		}
	}
}

// chroot resolves the paths of sockets below a directory.
type chroot struct {
	mesh.Net
	root string
}

func (c chroot) DialContext(ctx context.Context, network, path string) (net.Conn, error) {
	return mesh.OS.DialContext(ctx, network, c.root+path)
}

// privateJournald runs journald on the directory $1, without the machine's journal, devices and configuration.
const privateJournald = `set -e
mount --bind "$1/run" /run
mount --bind "$1/etc" /etc
mount -t tmpfs none /var/log
mount -t tmpfs none /dev
exec /lib/systemd/systemd-journald`

func TestRealJournald(t *testing.T) {
	for _, forward := range []string{"journal", "syslog"} {
		t.Run(forward, func(t *testing.T) {
			dir := realCollectors(t)
			for _, sub := range []string{"/run/systemd/journal", "/etc/systemd", "/dev"} {
				must(t, os.MkdirAll(dir+sub, 0o700))
			}
			must(t, errors.Join(
				os.Symlink("../run/systemd/journal/dev-log", dir+"/dev/log"), // as with PrivateDevices=yes
				os.WriteFile(dir+"/etc/machine-id", []byte(strings.Repeat("1", 32)+"\n"), 0o600),
				os.WriteFile(dir+"/etc/systemd/journald.conf", []byte("[Journal]\nReadKMsg=no\nAudit=\n"), 0o600),
			))
			cfg := config.Audit{Dir: dir + "/audit", Forward: forward}
			n := startNode(t, chroot{root: dir}, dir, cfg)
			defer n.Close()
			start := func() { daemon(t, "unshare", "--mount", "--net", "sh", "-c", privateJournald, "-", dir) }
			sendAndCompare(t, n, cfg.Dir, start, func() string {
				out, _ := exec.Command("journalctl", "-D", dir+"/run/log/journal", "--all", "-o", "cat",
					"-t", "maille-audit", "SYSLOG_FACILITY=10").Output() // fails until the journal exists
				return string(out)
			})
		})
	}
}
