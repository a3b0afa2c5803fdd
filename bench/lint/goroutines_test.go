package lint

import "testing"

func TestGoroutines(t *testing.T) {
	violations, err := Goroutines(tree(t))
	report(t, violations, err)

	const bare = "package a\nfunc f() {\ngo f()\nwg.Go(f)\ntime.AfterFunc(0, f)\nrecover()\nunit.Go(&wg, f)\nunit.AfterFunc(0, f)\n}\n"
	violations, err = Goroutines([]Source{{"node/a/a.go", bare}, {"node/a/a_test.go", bare}, {"bench/a.go", bare}, {"relay/fault/a.go", bare}})
	if err != nil {
		t.Fatal(err)
	}
	expect(t, violations, "a.go:3:1: go statement", "a.go:4:1: WaitGroup.Go", "a.go:5:1: time.AfterFunc", "a.go:6:1: recover")
}
