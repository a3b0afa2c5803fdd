package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// output matches the calls through which media, data, names or stored chat leave a room.
	output = regexp.MustCompile(`\.(SendData|SendBatched|codecTrack|answerBlob|peer\.Subscribe|tracks\.Local)$|` +
		`^(rec\.Changed|c\.Hear|r\.transcriber\.Hear|l\.receive|p\.listed|s\.messages)$`)
	// asks matches the rule, and the functions that only prepare a question for it.
	asks = regexp.MustCompile(`^disclosure\.Allows|^visible$|` +
		`\.(mayReceive|discloses|shareable|presentFor|transcribable|tracks\.Hear)$`)
)

// askedElsewhere names the function that asks for an output, or is empty if nothing leaves the room there.
var askedElsewhere = map[string]string{
	"media.source": "media.review", "media.subscribe": "media.review", "media.recordableBackup": "media.Record",
	"data.write":      "data.send",
	"data.push":       "data.wants",
	"data.BlobAnswer": "data.GetBlob", "data.expireRequests": "data.GetBlob",
	"clientview.Everything": "clientview.onStage", // through Lists
	"chat.Record":           "", "chat.delete": "", "chat.deleteOwn": "",
}

// A function with an output must ask package disclosure, or be listed above with the function that does.
func TestEveryOutputAsks(t *testing.T) {
	calls := make(map[string][]string) // by function
	for _, dir := range []string{"room", "room/*", "meet/chat"} {
		files, _ := filepath.Glob("../../node/" + dir + "/*.go")
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				addCalls(t, calls, file)
			}
		}
	}
	for name, called := range calls {
		asker, listed := askedElsewhere[name]
		if !listed {
			asker = name
		}
		_, function, _ := strings.Cut(name, ".")
		mustAsk := slices.ContainsFunc(called, output.MatchString) || asks.MatchString("."+function)
		if mustAsk && asker != "" && !slices.ContainsFunc(calls[asker], asks.MatchString) {
			t.Errorf("%s has an output, but %s does not ask disclosure.Allows", name, asker)
		}
	}
	for name := range askedElsewhere {
		if !slices.ContainsFunc(calls[name], output.MatchString) {
			t.Errorf("%s is listed, but has no output", name)
		}
	}
}

func addCalls(t *testing.T, calls map[string][]string, path string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var name string
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.FuncDecl:
			name = file.Name.Name + "." + node.Name.Name
		case *ast.CallExpr:
			calls[name] = append(calls[name], types.ExprString(node.Fun))
		}
	}
}
