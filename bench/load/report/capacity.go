package report

import (
	"html/template"
	"io"

	"maille/bench/load/capacity"
)

// WriteCapacity creates dir and writes two files to it: capacity.json for scripts, and capacity.html with the plots.
func WriteCapacity(dir string, r *capacity.Report) error {
	return writeFiles(dir, map[string]func(io.Writer) error{
		"capacity.json": func(w io.Writer) error { return indented(w, r) },
		"capacity.html": func(w io.Writer) error { return capacityPage(w, r) },
	})
}

func capacityPage(w io.Writer, r *capacity.Report) error {
	t, err := template.New("capacity").Funcs(functions).Parse(embedded("capacity.html"))
	if err != nil {
		return err
	}
	return t.Execute(w, struct {
		*capacity.Report
		bundles
	}{r, pageBundles()})
}
