package lint

import "testing"

func TestOlderReleases(t *testing.T) {
	report(t, OlderReleases(tree(t)), nil)
	const comment = "// v1.3.0 omits it."
	expect(t, OlderReleases([]Source{
		{"node/room/a.go", "package room\n" + comment},
		{"node/web/page/a.js", "f(); // before v0.3.0"},
		{"node/room/b.go", "// v1.4.0, v1.10.0 and example.org/m@v1.2.0"},
		{"node/room/a_test.go", comment},
		{"node/store/legacy/a.go", comment},
	}), "node/room/a.go:2: names v1.3.0", "node/web/page/a.js:1: names v0.3.0")
}
