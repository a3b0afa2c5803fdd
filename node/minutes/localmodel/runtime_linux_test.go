//go:build amd64 || arm64

package localmodel

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"maille/node/minutes/drafting"
	"maille/node/models/endpoint"
	"maille/node/models/installer"
)

// nodeVariable makes the test binary a node that uses the installation in the variable's value.
const nodeVariable = "LOCALMODEL_TEST_NODE"

func TestMain(m *testing.M) {
	policy = unix.SCHED_BATCH // SCHED_IDLE would take minutes on a machine that other tests keep busy
	switch {
	case filepath.Base(os.Args[0]) == serverProgram:
		fmt.Fprintln(os.Stderr, fakeServer())
		os.Exit(1)
	case os.Getenv(nodeVariable) != "":
		fakeNode()
	}
	goleak.VerifyTestMain(m)
}

// report is fakeServer's answer.
type report struct {
	PID         int
	Environment []string
	// These are the errors of opening a network socket, and of connecting to the server's own socket.
	Socket, Connect string
	Choices         []any
}

// fakeServer answers with the content of the model file. It logs each request, and dies in one that says "crash".
func fakeServer() error {
	flags := make(map[string]string)
	for i, value := range os.Args[1:] {
		flags[os.Args[i]] = value
	}
	model, err := os.ReadFile(flags["--model"])
	if err != nil {
		return err
	}
	listener, err := net.Listen("unix", flags["--host"])
	if err != nil {
		return err
	}
	loaded := make(chan struct{})
	return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-loaded:
		default:
			close(loaded)
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(os.Stderr, "%s\n", body)
		if strings.Contains(string(body), "crash") {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
		_, socketErr := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
		self, connectErr := net.Dial("unix", flags["--host"])
		if connectErr == nil {
			_ = self.Close()
		}
		_ = json.NewEncoder(w).Encode(report{
			PID: os.Getpid(), Environment: os.Environ(), Socket: fmt.Sprint(socketErr), Connect: fmt.Sprint(connectErr),
			Choices: []any{map[string]any{"message": map[string]string{"content": string(model)}}},
		})
	}))
}

// fakeNode prints the process ID of its server, and waits to be killed.
func fakeNode() {
	r, err := Open(context.Background(), os.Getenv(nodeVariable), slog.New(slog.DiscardHandler))
	var answer report
	if err == nil {
		answer, err = ask(r, "")
	}
	fmt.Println(answer.PID, err)
	_, _ = io.Copy(io.Discard, os.Stdin)
	os.Exit(1)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func installFake(t *testing.T, answer string) string {
	dir := t.TempDir()
	bin := filepath.Join(installer.Current(dir), installer.BinDir)
	self, err := os.Executable()
	check(t, errors.Join(err, os.MkdirAll(bin, 0o755), os.Symlink(self, filepath.Join(bin, serverProgram)),
		os.WriteFile(filepath.Join(installer.Current(dir), modelFile), []byte(answer), 0o644)))
	return dir
}

func openFake(t *testing.T, dir string, log io.Writer) *Runtime {
	r, err := Open(t.Context(), dir, slog.New(slog.NewTextHandler(log, nil)))
	check(t, err)
	return r
}

func ask(r *Runtime, text string) (answer report, err error) {
	server, _ := endpoint.New(serverURL, "", r.dial, "", "http")
	defer server.Close()
	err = server.Post(context.Background(), "/chat/completions", "text/plain", []byte(text), &answer)
	return answer, err
}

func isRunning(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State != "Z"
}

func TestServerOnlyRunsForRequests(t *testing.T) {
	r := openFake(t, installFake(t, "Bonjour"), io.Discard)
	if r.server != nil {
		t.Error("it started without a request")
	}
	client, err := drafting.New(r.Options())
	check(t, err)
	check(t, client.Check(t.Context()))
	client.Close()
	first := r.server.cmd.Process.Pid
	answer, err := ask(r, "")
	check(t, err)
	if answer.PID != first {
		t.Error("a second request started another server")
	}
	r.Close()
	if _, err := os.Stat(filepath.Dir(r.socket)); isRunning(first) || err == nil {
		t.Errorf("the server or its socket is left: %v", err)
	}
	if _, err := ask(r, ""); err == nil {
		t.Error("it started after Close")
	}
}

func TestServerIsConfined(t *testing.T) {
	t.Setenv("MAILLE_KEYS", "secret")
	r := openFake(t, installFake(t, ""), io.Discard)
	defer r.Close()
	answer, err := ask(r, "")
	check(t, errors.Join(err, r.server.unconfined))
	denied := syscall.EPERM.Error()
	if answer.Socket != denied || !strings.Contains(answer.Connect, denied) {
		t.Errorf("socket: %s; connect: %s", answer.Socket, answer.Connect)
	}
	if strings.Contains(fmt.Sprint(answer.Environment), "secret") {
		t.Errorf("its environment is %q", answer.Environment)
	}
	tasks, err := procfs.AllThreads(answer.PID)
	check(t, err)
	for _, task := range tasks {
		if stat, err := task.Stat(); err == nil && stat.Policy != uint(policy) {
			t.Errorf("thread %d has the policy %d", task.PID, stat.Policy)
		}
	}
	if score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", answer.PID)); string(score) != "1000\n" {
		t.Errorf("its OOM score is adjusted by %q: %v", score, err)
	}
	if info, err := os.Stat(filepath.Dir(r.socket)); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the socket's directory is %v: %v", info, err)
	}
}

func TestKilledServerRestartsWithoutLoggingItsOutput(t *testing.T) {
	var log strings.Builder
	r := openFake(t, installFake(t, ""), &log)
	defer r.Close()
	_, err := ask(r, "a confidential crash")
	if err == nil || errors.Is(err, endpoint.ErrRejected) {
		t.Fatalf("the request would not be retried: %v", err)
	}
	<-r.server.exited
	reported := r.Explain(err).Error() + log.String()
	if !strings.Contains(reported, "signal: killed") || strings.Contains(reported, "confidential") {
		t.Errorf("it reports: %s", reported)
	}
	_, err = ask(r, "")
	check(t, err)
	if err := r.Explain(io.EOF); err.Error() != io.EOF.Error() {
		t.Errorf("after the restart, it reports: %v", err)
	}
}

func TestFailedStartHasItsCause(t *testing.T) {
	for missing, want := range map[string]string{
		modelFile: "(exit status 1): open model.gguf: no such file", "bin/" + serverProgram: InstallCommand,
	} {
		dir := installFake(t, "")
		check(t, os.Remove(filepath.Join(installer.Current(dir), missing)))
		r := openFake(t, dir, io.Discard)
		if _, err := ask(r, ""); !strings.Contains(fmt.Sprint(r.Explain(err)), want) {
			t.Errorf("without %s: %v", missing, r.Explain(err))
		}
		r.Close()
	}
}

func TestRuntimesTakeTurns(t *testing.T) {
	first := openFake(t, t.TempDir(), io.Discard)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := Open(ctx, t.TempDir(), first.log); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a second Open returned %v", err)
	}
	first.Close()
	openFake(t, t.TempDir(), io.Discard).Close()
}

func TestServerDiesWithTheNode(t *testing.T) {
	node := exec.Command(os.Args[0])
	node.Env = []string{nodeVariable + "=" + installFake(t, ""), "TMPDIR=" + t.TempDir()}
	_, inputErr := node.StdinPipe()
	output, outputErr := node.StdoutPipe()
	check(t, errors.Join(inputErr, outputErr, node.Start()))
	line, _ := bufio.NewReader(output).ReadString('\n')
	var server int
	_, _ = fmt.Sscan(line, &server)
	started := isRunning(server)
	check(t, node.Process.Kill())
	_ = node.Wait()
	if !started {
		t.Fatalf("the node printed %q", line)
	}
	for deadline := time.Now().Add(10 * time.Second); isRunning(server); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the server has outlived the node:", syscall.Kill(server, syscall.SIGKILL))
		}
	}
}

func TestSelfTestNeedsTheRightAnswer(t *testing.T) {
	for answer, passes := range map[string]bool{"C'est Paris.": true, "de de de de": false} {
		if err := selfTest(t.Context(), installer.Current(installFake(t, answer))); (err == nil) != passes {
			t.Errorf("%q: %v", answer, err)
		}
	}
}
