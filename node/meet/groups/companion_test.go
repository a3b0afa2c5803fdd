package groups

import "testing"

func TestCompanionsAmong(t *testing.T) {
	const person = "aaaaaaaaaaaaaaaa"
	const laptop, phone, other = "user-" + person + "-laptop", "host-" + person + "-phone", "user-bbbbbbbbbbbbbbbb-tab"
	for _, tt := range []struct {
		name          string
		tabs, present []string
		want          bool
	}{
		{"only another is one", []string{other}, []string{laptop, other}, false},
		{"present", []string{laptop}, []string{laptop}, true},
		{"with a second tab", []string{laptop}, []string{phone, laptop}, true},
		{"reloading", []string{laptop}, []string{other, "sip_1"}, true},
		{"continues on another device", []string{laptop}, []string{phone}, false},
	} {
		if got := companionsAmong(tt.tabs, tt.present)[person]; got != tt.want {
			t.Errorf("%s: %t", tt.name, got)
		}
	}
}
