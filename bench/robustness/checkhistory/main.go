// Command checkhistory checks a file of history events, one JSON object per line. It prints each violation, and exits
// with status 1 if there is one.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"maille/bench/robustness/history"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: checkhistory FILE")
	}
	file, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	var events []history.Event
	decoder := json.NewDecoder(bytes.NewReader(file))
	for decoder.More() {
		var e history.Event
		if err := decoder.Decode(&e); err != nil {
			log.Fatalf("event %d: %v", len(events)+1, err)
		}
		events = append(events, e)
	}
	report := history.Check(events)
	fmt.Fprintln(os.Stderr, report.Counts)
	for _, v := range report.Violations {
		fmt.Println(v)
	}
	if len(report.Violations) > 0 {
		os.Exit(1)
	}
}
