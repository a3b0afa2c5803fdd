package deploy_test

import (
	"os/exec"
	"testing"
)

func TestAlertRules(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed")
	}
	read(t, "alerts.yaml") // the test cache tracks only the files that this process opens
	for _, tests := range []string{"testdata/alerts_test.yaml", "testdata/alerts_scalein_test.yaml", "testdata/alerts_features_test.yaml"} {
		read(t, tests)
		if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", tests).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", tests, err, out)
		}
	}
}
