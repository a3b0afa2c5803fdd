package https

import (
	"net/http/httptest"
	"testing"

	"maille/node/config"
)

func TestRedirectAndHSTS(t *testing.T) {
	for days, header := range map[uint32]string{0: "", 365: "max-age=31536000"} {
		h, w := config.HTTPS{Domain: "meet.example.org", Port: 8443, HSTSDays: days}, httptest.NewRecorder()
		Strict(h, Redirect(h)).ServeHTTP(w, httptest.NewRequest("GET", "http://other.example//m/a%2Fb?c=d", nil))
		if w.Header().Get("Location") != "https://meet.example.org:8443//m/a%2Fb?c=d" || w.Header().Get("Strict-Transport-Security") != header {
			t.Errorf("%d days: %v", days, w.Header())
		}
	}
}
