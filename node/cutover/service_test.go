package cutover

import "testing"

// maille status and MailleQuotaNearlyFull report a table that is more than 80% full.
func TestTheRuleDoesNotFillItsTable(t *testing.T) {
	if used := 1 / float64(ruleKind.MaxEntries); used > 0.8 {
		t.Errorf("the one rule uses %.0f%% of its table", 100*used)
	}
}
