package number

import "testing"

func TestClean(t *testing.T) {
	for user, want := range map[string]string{
		"+33199000000;npdi;rn=+33100":        "+33199000000",
		"%2B33199000000":                     "+33199000000",
		"%2b33199000000;cpc=ordinary":        "+33199000000",
		"0199000000":                         "0199000000",
		"0199000000;phone-context=+33":       "+33199000000",
		"199000000;Phone-Context=%2B33":      "+33199000000",
		"8000;phone-context=+33":             "8000",
		"0199000000;phone-context=pbx.local": "0199000000",
		"alice;day=tuesday":                  "alice;day=tuesday",
		"a%2Fb":                              "a%2Fb",
		"1%0A":                               "1%0A",
		"100%":                               "100%",
		"":                                   "",
	} {
		if got := Clean(user); got != want {
			t.Errorf("%q: %q, want %q", user, got, want)
		}
	}
}

func TestEquivalent(t *testing.T) {
	for _, tt := range []struct {
		a, b, region string
		want         bool
	}{
		{"+33199000000", "0199000000", "FR", true},
		{"+33199000000", "199000000", "FR", true},
		{"33199000000", "01 99 00 00 00", "FR", true},
		{"+33199000000", "0033199000000", "", true},
		{"+33199000000", "0033199000000", "US", true},
		{"+33199000000", "01133199000000", "US", true},
		{"+33 (0)1 99 00 00 00", "+33199000000", "", true},
		{"+12025550123", "(202) 555-0123", "US", true},
		{"+390236618300", "0236618300", "IT", true}, // Italian numbers keep their 0
		{"+4930901820", "030901820", "DE", true},
		{"+33199000000", "0199000000", "", false},
		{"+31612345678", "0612345678", "FR", false},
		{"+33199000000", "0299000000", "FR", false},
		{"+12025550123", "5550123", "US", false},
		{"8000", "08000", "DE", false},
		{"+498000", "8000", "DE", false},
		{"1800FLOWERS", "18003569377", "US", false},
	} {
		if Equivalent(tt.a, tt.b, tt.region) != tt.want || Equivalent(tt.b, tt.a, tt.region) != tt.want {
			t.Errorf("%q and %q in %q: want %t", tt.a, tt.b, tt.region, tt.want)
		}
	}
}

func TestRegion(t *testing.T) {
	for want, numbers := range map[string][]string{
		"FR": {"8000", "0199000000", "33199000000"},
		"DE": {"004930901820"},
		"US": {"4930901820", "+14930901820"},
		"":   {"8000", "alice", "0199000000"},
	} {
		if got := Region(numbers...); got != want {
			t.Errorf("%q: %q, want %q", numbers, got, want)
		}
	}
}

func FuzzClean(f *testing.F) {
	f.Add("0199000000;phone-context=%2B33")
	f.Fuzz(func(t *testing.T, user string) {
		if n := Clean(user); n != user && !Equivalent(n, n, Region(n)) {
			t.Errorf("%q becomes %q, which is not a number", user, n)
		}
	})
}
