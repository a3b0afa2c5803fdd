package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// entryPoint is the source file from which a bundle is built.
type entryPoint struct {
	path string
	// classic is set for a script that is not loaded as a module.
	classic bool
	// es5 is set for a script that must also run in unsupported browsers.
	es5 bool
}

// entryPoints returns the entry point of each bundle, by the bundle's name.
//
// A page is one script, which also contains the modules that it imports dynamically. They are a few kilobytes, and a
// browser cannot retry a module that another one imports.
func entryPoints() (map[string]entryPoint, error) {
	entries := map[string]entryPoint{
		"call.js":      {path: "node/web/page/app.js"},
		"call.css":     {path: "node/web/page/app.css"},
		"service.js":   {path: "node/meet/page/main.js"},
		"service.css":  {path: "node/meet/page/main.css"},
		"console.js":   {path: "node/admin/page/main.js"},
		"console.css":  {path: "node/admin/page/main.css"},
		"probe.js":     {path: "bench/load/probe/page/probe.js"},
		"report.js":    {path: "bench/load/report/page/main.js"},
		"report.css":   {path: "bench/load/report/page/main.css"},
		"floating.css": {path: "node/web/page/floating.css"},
		"icon.svg":     {path: "node/web/page/icon.svg"},
		"cipher.js":    {path: "node/web/page/client/encryption/worker.js"},
		"clock.js":     {path: "node/web/page/media/effects/clock.js", classic: true},
		"loader.js":    {path: "node/web/page/browser/loader.js", classic: true},
		"support.js":   {path: "node/web/page/browser/support.js", classic: true, es5: true},
	}
	texts, err := filepath.Glob("node/web/page/texts/*.json")
	for _, file := range texts {
		entries["texts-"+filepath.Base(file)] = entryPoint{path: filepath.ToSlash(file)}
	}
	return entries, err
}

// oldestBrowsers are those that node/web/page/browser/support.js names.
var oldestBrowsers = []api.Engine{
	{Name: api.EngineChrome, Version: "114"},
	{Name: api.EngineFirefox, Version: "125"},
	{Name: api.EngineSafari, Version: "17"},
}

// lineLimit is in bytes. With short lines, a position in a stack trace is easy to find in the committed bundle.
const lineLimit = 500

type bundle struct {
	body    []byte
	sources []string
}

// build builds one bundle. For debugging, it has an inline source map and is not minified.
func build(entry entryPoint, debugging bool) (bundle, error) {
	if ext := path.Ext(entry.path); ext != ".js" && ext != ".css" {
		return copyData(entry.path)
	}
	// Identifiers are not minified, so that users' stack traces are readable without a source map.
	options := api.BuildOptions{
		EntryPoints: []string{entry.path}, Bundle: true, Metafile: true,
		Format: api.FormatESModule, Engines: oldestBrowsers, Charset: api.CharsetUTF8,
		MinifyWhitespace: !debugging, MinifySyntax: !debugging, LineLimit: lineLimit,
	}
	if entry.classic {
		options.Format = api.FormatIIFE
	}
	if entry.es5 {
		options.Target = api.ES5
	}
	if debugging {
		options.Sourcemap, options.LineLimit = api.SourceMapInline, 0
	}
	result := api.Build(options)
	if problems := slices.Concat(result.Errors, result.Warnings); len(problems) > 0 {
		return bundle{}, errors.New(strings.Join(api.FormatMessages(problems, api.FormatMessagesOptions{}), ""))
	}
	var meta struct{ Inputs map[string]any }
	err := json.Unmarshal([]byte(result.Metafile), &meta)
	return bundle{result.OutputFiles[0].Contents, slices.Collect(maps.Keys(meta.Inputs))}, err
}

// copyData returns a file as it is, or without white space if it is JSON.
func copyData(file string) (bundle, error) {
	body, err := os.ReadFile(file)
	if err != nil || path.Ext(file) != ".json" {
		return bundle{body, []string{file}}, err
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, body); err != nil {
		return bundle{}, fmt.Errorf("%s: %w", file, err)
	}
	return bundle{compact.Bytes(), []string{file}}, nil
}

// checksums lists files in the format of sha256sum. With it, a test detects stale bundles without running esbuild.
func checksums(files []string) ([]byte, error) {
	var list []byte
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		body, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		list = fmt.Appendf(list, "%x  %s\n", sha256.Sum256(body), file)
	}
	return list, nil
}
