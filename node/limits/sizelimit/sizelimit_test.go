package sizelimit

import "testing"

func TestLKAttributesHaveTheirOwnLimit(t *testing.T) {
	shared, separate := Set{MaxAttributesSize: 10}, Set{MaxAttributesSize: 10, MaxLKAttributesSize: 8}
	full := map[string]string{"a": "123456789", "lk.b": "1234"}
	long := map[string]string{"lk.b": "12345"}
	for name, tt := range map[string]struct {
		limits        Set
		before, after map[string]string
		ok            bool
	}{
		"one limit":                    {shared, nil, full, false},
		"both are full":                {separate, nil, full, true},
		"too long for lk.":             {separate, nil, long, false},
		"too long for the others":      {separate, nil, map[string]string{"lkb": "12345678"}, false},
		"set under a higher limit":     {separate, long, map[string]string{"a": "1", "lk.b": "54321"}, true},
		"grows while the rest shrinks": {separate, full, long, false},
	} {
		if err := tt.limits.CheckAttributeUpdate(tt.before, tt.after); (err == nil) != tt.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}
