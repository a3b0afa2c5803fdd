package yamltree

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

// read returns a file's first document as JSON, or "" if it does not fit T.
func read[T any](text string) string {
	documents, err := Parse([]byte(text))
	if err != nil {
		return err.Error()
	}
	var v T
	if len(documents) == 0 || !documents[0].Root.Decode(&v) {
		return ""
	}
	b, _ := json.Marshal(v)
	return string(b)
}

func TestValues(t *testing.T) {
	type server struct {
		TTL  uint32
		File string `yaml:"secret_file"`
	}
	for _, c := range []struct {
		read       func(string) string
		text, want string
	}{
		{
			read[[]string], `[0123, 1e3, 0x1F, No, 1.50, ~, "null", !!binary aGk=]`,
			`["0123","1e3","0x1F","No","1.50","null","hi"]`,
		},
		{read[[]float64], "[010, 08, 0x1F, 1_000, 1e3, +5, .5]", "[8,8,31,1000,1000,5,0.5]"},
		{read[[]bool], "[yes, On, TRUE, n, off]", "[true,true,true,false,false]"},
		{read[any], `[yes, True, "1", !!str 2, !!int "3", 1:30, ~]`, `["yes",true,"1","2",3,"1:30",null]`},
		{read[time.Duration], "1us", "1000"},
		{read[time.Duration], "5", ""},
		{read[server], "{ttl: 1e3, secret_file: a, other: b}", `{"TTL":1000,"File":"a"}`},
		{read[server], "ttl: -1", ""},
		{read[any], "{a: 1, <<: [{a: 2, b: &x 3}, {b: 4, c: *x}]}", `{"a":1,"b":3,"c":3}`},
		{read[any], "a: 1\na: 2", ""},
		{read[any], "\ufeff# c\na: 1", `{"a":1}`},
		{read[any], "\xff\xfea\x00:\x00 \x001\x00", `{"a":1}`},
		{read[any], "%YAML 1.1\n---\n# c\n---\na: 1", `{"a":1}`},
		{read[any], "a:\n- x\n-\nb: 1", `{"a":["x",null],"b":1}`},
		{read[any], "a: [&x]\nb: &y", `{"a":[null],"b":null}`},
		{read[any], "a: !secret\nb: 1", `{"a":"","b":1}`},
		{read[any], "a: x\ty\nb: \"x\ty\"\nc: 1", `{"a":"x\ty","b":"x\ty","c":1}`},
		{read[any], `{a: [redis:6379, b:c:d], e:1, "f":2}`, `{"a":["redis:6379","b:c:d"],"e:1":null,"f":2}`},
		{read[any], "a<<: b<<:c", `{"a\u003c\u003c":"b\u003c\u003c:c"}`},
		{read[any], "a: &x b\n*x: c\n&y: d", `{"a":"b","b":"c"}`},
		{read[server], "other: {{x}}\nttl: 1", `{"TTL":1,"File":""}`},
		{read[server], "secret_file: {{x}}", ""},
		{read[any], "# c\r\n# d\r\na: *hunter2\r\n", "line 3: unknown anchor"},
		{read[any], "a: 1\nb: |hunter2\n", "line 2: invalid header option"},
	} {
		if got := c.read(c.text); got != c.want {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
	}
}

func TestAliasExpansionIsLimited(t *testing.T) {
	var text strings.Builder
	text.WriteString("a0: &a0 {}\n")
	for i := range 20 {
		fmt.Fprintf(&text, "a%d: &a%[1]d {<<: [*a%d, *a%[2]d]}\n", i+1, i)
	}
	documents, err := Parse([]byte(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	entries, _ := documents[0].Root.Entries()
	if _, ok := entries["a20"].Entries(); ok || documents[0].Root.Decode(new(any)) {
		t.Error("a million aliases were expanded")
	}
}
