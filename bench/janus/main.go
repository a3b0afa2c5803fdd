// Command janus lets the load generator use Janus's VideoRoom. It translates the part of LiveKit's signalling that
// office.yaml needs, and media flows directly. It checks no tokens; bench/capacity.sh runs it in a private network namespace.
package main

import (
	"flag"
	"log"
	"net/http"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:7980", "address for the load generator")
	janus := flag.String("janus", "ws://127.0.0.1:8188", "URL of Janus's WebSocket transport")
	flag.Parse()
	http.HandleFunc("/rtc/validate", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("/rtc", func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r, *janus); err != nil {
			log.Print(err)
		}
	})
	log.Fatal(http.ListenAndServe(*listen, nil))
}
