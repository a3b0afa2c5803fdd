package meet

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"maille/node/meet/rights"
	"maille/node/meet/webapi"
)

func TestEveryRouteHasARule(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		if diff := cmp.Diff(rights.Routes(), f.api.Routes()); diff != "" {
			t.Errorf("the rules in rights/routes.go (-) differ from the routes (+):\n%s", diff)
		}
		f.api.Meeting("GET /new", func(*webapi.Call) (any, error) { return nil, nil })
		f.expect("forbidden", "user=host", "GET /"+f.expect("", "user=host", "POST", "").ID+"/new", "")
	})
}

// Only static files, CORS preflights and the steps of signing in need no rule.
func TestNoRouteBypassesTheRouter(t *testing.T) {
	exempt := []string{"pages.go", "brand.go", "signin/service.go", "webapi/router.go"}
	registration := regexp.MustCompile(`HTTP\.Handle(?:Func)?\(([^,]*)`)
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") ||
			slices.Contains(exempt, path) {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range registration.FindAllSubmatch(source, -1) {
			if !strings.HasPrefix(string(match[1]), `"`+http.MethodOptions) {
				t.Errorf("%s registers %s without webapi.Router", path, match[1])
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
