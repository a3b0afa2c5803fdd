// Command jscodec generates the page's client/messages.js: the tables from which client/protobuf.js encodes and decodes
// LiveKit's messages, their JSDoc types and enums, and the names of attributes and data topics. It reads the
// descriptors that are compiled into package livekit. proto/generate.sh runs it in this directory.
package main

import (
	"fmt"
	"os"
)

const (
	namesFile  = "../livekit/names.go"
	outputFile = "../../node/web/page/client/messages.js"
)

func main() {
	source, err := generate()
	if err == nil {
		err = os.WriteFile(outputFile, []byte(source), 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "jscodec:", err)
		os.Exit(1)
	}
}
