package api

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/reflect/protoregistry"
)

var write = flag.Bool("write", false, "regenerate docs/fields.md")

// TestReferencePage checks that docs/fields.md matches the tables in unimplemented.go.
func TestReferencePage(t *testing.T) {
	const path = "../../docs/fields.md"
	messages, enums := strictTypes()
	want := fmt.Sprintf(strings.ReplaceAll(referencePage, "´", "`"), methodRows(t), fieldRows(true), fieldRows(false), messages, enums)
	if *write {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("docs/fields.md is stale; regenerate it with: make docs\n%s", diff)
	}
}

// referencePage is the format of the page. A ´ stands for a backtick, which a raw string cannot contain.
const referencePage = `# Unsupported API methods and fields

This page lists the parts of LiveKit's server API that maille does not implement. Fields are written as ´Message.field´, and apply
wherever a request or a token's ´roomConfig´ contains that message. ´maille_api_unimplemented_total´ counts the requests with such a field.
[Differences from LiveKit](differences.md) lists the differences in behaviour.

## Refused methods

These methods fail with 501 ´unimplemented´.

| Method | Error message |
|---|---|
%s
## Refused fields

A call with one of these fields fails with 501 ´unimplemented´, because ignoring the field would weaken security or privacy, lose a
recording or a part of it, or change who is called. A token with one is accepted, but that automatic recording does not start.

| Fields | Reason or alternative |
|---|---|
%s
## Ignored fields

A call with one of these fields is served. The node logs ´request field is not implemented and has no effect´ once an hour for each
method and field.

| Fields | Reason or alternative |
|---|---|
%s
## Unknown fields

A field or an enum name that this release does not know is ignored and logged in
the same way. In protobuf, the log names such a field by its number, as in ´#21´. Where a typo would be unsafe, the
call fails with 400 ´invalid_argument´ instead:

- an unknown field in one of the messages %s
- in JSON, an unknown name for one of the enums %s

This page is generated from ´node/api/unimplemented.go´. To update it, run ´make docs´.
`

func methodRows(t *testing.T) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(refusedServices)) {
		fmt.Fprintf(&b, "| `%s/*` | %s |\n", name, refusedServices[name])
	}
	for _, name := range slices.Sorted(maps.Keys(refusedMethods)) {
		m := refusedMethods[name]
		_, err := m.call(t.Context(), m.request())
		fmt.Fprintf(&b, "| `%s` | %s |\n", name, messageOf(err))
	}
	return b.String()
}

// fieldRows returns one row for each advice. It looks up the fields of requests as inspect does, so a gap that is keyed
// by a type appears with every field of that type.
func fieldRows(refused bool) string {
	names := make(map[gap][]string)
	for _, f := range requestFields() {
		if g, ok := gapOfField(f); ok {
			names[g] = append(names[g], fieldKey(f))
		}
		for i := 0; f.Enum() != nil && i < f.Enum().Values().Len(); i++ {
			value := f.Enum().Values().Get(i).Name()
			if g, ok := gapOfValue(f, value); ok {
				names[g] = append(names[g], fieldKey(f)+"="+string(value))
			}
		}
	}
	var rows []string
	for g, fields := range names {
		cell := codeList(fields)
		if g.implemented != 0 {
			cell += fmt.Sprintf(" other than %d", g.implemented)
		}
		if g.refused == refused {
			rows = append(rows, fmt.Sprintf("| %s | %s |\n", cell, g.advice))
		}
	}
	slices.Sort(rows)
	return strings.Join(rows, "")
}

func strictTypes() (messages, enums string) {
	byIsEnum := make(map[bool][]string)
	for name := range strict {
		_, err := protoregistry.GlobalTypes.FindEnumByName(name)
		byIsEnum[err == nil] = append(byIsEnum[err == nil], strings.TrimPrefix(string(name), "livekit."))
	}
	return codeList(byIsEnum[false]), codeList(byIsEnum[true])
}

func codeList(names []string) string {
	return "`" + strings.Join(slices.Sorted(slices.Values(names)), "`, `") + "`"
}
