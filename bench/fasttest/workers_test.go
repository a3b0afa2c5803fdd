package fasttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// sampleVariable makes this binary a package under test, and names the sample test that fails.
const sampleVariable = "FASTTEST_SAMPLE"

func TestMain(m *testing.M) {
	if os.Getenv(sampleVariable) != "" {
		UseWorkers()
	}
	m.Run()
}

func sample(t *testing.T) {
	if os.Getenv(sampleVariable) == "" {
		return
	}
	fmt.Printf("%s has GOMAXPROCS=%s\n", t.Name(), os.Getenv("GOMAXPROCS"))
	if os.Getenv(sampleVariable) == t.Name() {
		t.Fail()
	}
}

func TestSample1(t *testing.T) { sample(t) }
func TestSample2(t *testing.T) { sample(t) }
func TestSample3(t *testing.T) { sample(t) }
func TestSample4(t *testing.T) { sample(t) }

func TestUseWorkers(t *testing.T) {
	for _, tt := range []struct{ name, failing, flag, threads, verdict string }{
		{"all pass", "none", "-test.v", "1", "PASS"},
		{"the first batch fails", "TestSample1", "-test.v", "1", "FAIL"},
		{"the last batch fails", "TestSample4", "-test.v", "1", "FAIL"},
		{"a flag needs one process", "none", "-test.failfast", "", "PASS"},
		{"subtests are selected", "none", "-test.run=Sample/x", "", "PASS"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			accessLog := filepath.Join(t.TempDir(), "log")
			cmd := exec.Command(os.Args[0], "-test.run=Sample", "-test.testlogfile="+accessLog, tt.flag)
			cmd.Env = append(os.Environ(), sampleVariable+"="+tt.failing, "GOMAXPROCS=")
			out, err := cmd.Output()
			verdicts := strings.Join(verdictLine.FindAllString(string(out), -1), "")
			if verdicts != tt.verdict+"\n" || (err == nil) != (tt.verdict == "PASS") {
				t.Errorf("got %q and %v, want %s", verdicts, err, tt.verdict)
			}
			for i := range 4 {
				line := fmt.Sprintf("TestSample%d has GOMAXPROCS=%s\n", i+1, tt.threads)
				if n := strings.Count(string(out), line); n != 1 {
					t.Errorf("%q appears %d times in:\n%s", line, n, out)
				}
			}
			log, err := os.ReadFile(accessLog)
			header, entries, _ := strings.Cut(string(log), "\n")
			if header+"\n" != accessLogHeader || !strings.Contains(entries, "getenv "+sampleVariable) {
				t.Errorf("the go command would not see what the tests read: %q, %v", log, err)
			}
		})
	}
}
