package brand

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"maille/node/config"
)

func TestSecurityTxt(t *testing.T) {
	var m config.Meetings
	mux := http.NewServeMux()
	Serve(mux, func() config.Meetings { return m })
	get := func() *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest("GET", "/.well-known/security.txt", nil))
		return w
	}
	if w := get(); w.Code != http.StatusNotFound || Problems("a", m, time.Unix(0, 0)) != nil {
		t.Errorf("without a contact: %d %s", w.Code, w.Body)
	}

	m.SecurityTxt = config.SecurityTxt{
		Contacts: []string{"mailto:security@example.org", "tel:+33199001234"}, Expires: "2028-01-01",
		Languages: []string{"fr", "en"}, PolicyURL: "https://example.org/disclosure",
	}
	const want = `Contact: mailto:security@example.org
Contact: tel:+33199001234
Expires: 2028-01-01T00:00:00Z
Policy: https://example.org/disclosure
Preferred-Languages: fr, en
`
	if w := get(); w.Body.String() != want || w.Header().Get("Content-Type") != "text/plain; charset=utf-8" {
		t.Errorf("the file is %v\n%s", w.Header(), w.Body)
	}
	for day, want := range map[string]int{"2027-12-01": 0, "2027-12-02": 1, "2029-01-01": 1} {
		now, _ := time.Parse(time.DateOnly, day)
		if problems := Problems("a", m, now); len(problems) != want {
			t.Errorf("on %s, maille status reports %v", day, problems)
		}
	}
}
