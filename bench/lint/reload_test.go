package lint

import "testing"

func TestReloadableSettings(t *testing.T) {
	report(t, ReloadableSettings(tree(t)), nil)
	const code = "d.Config.Scopes; d.Config.Current().Limit; d.Config.RoomRegions"
	expect(t, ReloadableSettings([]Source{{"node/a/a.go", code}, {"cmd/a.go", code}}), "a.go: Scopes ignores reloads")
}
