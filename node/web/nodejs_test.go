package web

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
)

// node runs a JavaScript module under Node.js in the page directory with the given input, and decodes its JSON output.
func node(t *testing.T, script string, input, output any) {
	t.Helper()
	path, err := exec.LookPath("node")
	if err != nil {
		t.Skip("node is not installed")
	}
	in, err := json.Marshal(input)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "--input-type=module", "-e", `import "../../../bench/e2e/lib/texts.mjs";`+script)
	cmd.Dir = "page"
	cmd.Stdin = strings.NewReader(string(in))
	out, err := cmd.Output()
	if err != nil {
		stderr := ""
		if e, ok := err.(*exec.ExitError); ok {
			stderr = string(e.Stderr)
		}
		t.Fatalf("%v\n%s", err, stderr)
	}
	if err := json.Unmarshal(out, output); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
}
