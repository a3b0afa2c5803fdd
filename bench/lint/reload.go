package lint

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

var startupValue = regexp.MustCompile(`\.Config\.(Keys|APIKeys|Scopes|UnscopedKeys|Webhook|WebhookKey|Limit|Capacity\.Overload|RegionOf|RegionCIDRs|TrustedProxies|Destinations|Room)\b`)

// ReloadableSettings reports code in a node that reads a reloadable setting as it was at startup.
func ReloadableSettings(files []Source) (out []string) {
	for _, f := range files {
		dir := path.Dir(f.Path)
		if path.Ext(f.Path) != ".go" || strings.HasSuffix(f.Path, "_test.go") || !matchAny([]string{"node/..."}, dir) || dir == "node/config/migrate" {
			continue
		}
		for _, m := range startupValue.FindAllStringSubmatch(f.Text, -1) {
			out = append(out, fmt.Sprintf("%s: %s ignores reloads: use Config.Current().%[2]s", f.Path, m[1]))
		}
	}
	return out
}
