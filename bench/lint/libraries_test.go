package lint

import "testing"

func TestYAMLLibraries(t *testing.T) {
	second := Source{"a/a_test.go", `package a; import ("github.com/goccy/go-yaml/ast"; "go.yaml.in/yaml/v3")`}
	violations, err := YAMLLibraries(append(tree(t), second))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, violations, "a/a_test.go: imports go.yaml.in/yaml/v3")
}
