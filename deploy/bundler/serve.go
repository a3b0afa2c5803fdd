package main

import (
	"fmt"
	"mime"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"regexp"
)

// bundleURL matches the URL of a bundle, and captures its name without the hash.
var bundleURL = regexp.MustCompile(`/bundles/([\w-]+)\.[0-9a-f]+(\.\w+)$`)

// serve runs a reverse proxy for a node that builds each requested bundle from the current sources. After an edit,
// reloading the page is enough. The HTML and its inline scripts still come from the node.
func serve(address, node string) error {
	target, err := url.Parse(node)
	if err != nil {
		return err
	}
	entries, err := entryPoints()
	if err != nil {
		return err
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	fmt.Printf("Open http://%s/, and reload it after each edit. Other requests go to %s.\n", address, node)
	return http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		match := bundleURL.FindStringSubmatch(r.URL.Path)
		if match == nil {
			proxy.ServeHTTP(w, r)
			return
		}
		entry, ok := entries[match[1]+match[2]]
		if !ok {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		b, err := build(entry, true)
		if err != nil {
			if r.URL.RawQuery == "" { // the page's retries would repeat the message
				fmt.Fprintln(os.Stderr, err)
			}
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", mime.TypeByExtension(path.Ext(entry.path)))
		_, _ = w.Write(b.body) // the browser reports a failed download
	}))
}
