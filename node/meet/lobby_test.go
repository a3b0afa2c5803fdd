package meet

import (
	"fmt"
	"testing"
)

func TestOpenSaysWhetherTheCallerIsAdmitted(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m := f.expect("", "user=host", "POST", `{"access":"waiting_room"}`)
		f.base += "/" + m.ID
		admitted := func() bool { return f.expect("", "user=eve", "POST /open", joinBody(m)).Admitted }
		f.expect("", "user=eve", "POST /join", joinBody(m))
		if admitted() {
			t.Error("a visitor who still waits is reported as admitted")
		}
		waiting := f.expect("", "user=host", "GET /state", "").Waiting
		f.expect("", "user=host", "POST /admit", fmt.Sprintf(`{"ids":[%q]}`, waiting[0].ID))
		if !admitted() {
			t.Error("an admitted visitor is not reported as admitted")
		}
	})
}
