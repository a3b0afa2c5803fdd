package main

import (
	"bytes"
	"fmt"
	"strings"
)

const noticesIntroduction = `Third-party notices for maille

The maille binary contains the works listed below. "stdlib" is Go's runtime and standard library.

The source code of every work, including those under the Mozilla Public License 2.0 (MPL-2.0), is available
under that work's licence through its "Source" address. For a Go module, this command downloads the exact
source that was compiled, and prints its location:

    go mod download -json NAME@VERSION
`

// notices returns the complete licence and notice texts of the components.
func notices(components []component) file {
	b := bytes.NewBufferString(noticesIntroduction)
	for _, c := range components {
		fmt.Fprintf(b, "\n%s\n%s\nSource: %s\n", strings.Repeat("=", 80), strings.TrimSpace(c.name+" "+c.version), c.source)
		for _, id := range c.licences {
			fmt.Fprintf(b, "Licence: %s, https://spdx.org/licenses/%[1]s.html\n", id)
		}
		for _, f := range c.texts {
			fmt.Fprintf(b, "\n--- %s ---\n\n%s\n", strings.TrimPrefix(f.path, "../"), bytes.Trim(f.data, "\r\n"))
		}
	}
	return file{path: "THIRD_PARTY_NOTICES.txt", data: b.Bytes()}
}
