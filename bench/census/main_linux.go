package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

func main() {
	media := flag.Uint("media", 7882, "UDP port for clients")
	link := flag.Uint("link", 7883, "UDP port for other nodes")
	duration := flag.Duration("duration", 5*time.Second, "how long to count")
	flag.Parse()
	if err := run(flag.Args(), ports{media: uint16(*media), link: uint16(*link)}, *duration); err != nil {
		fmt.Fprintln(os.Stderr, "census:", err)
		os.Exit(1)
	}
}

func run(pids []string, p ports, duration time.Duration) error {
	if len(pids) == 0 {
		return errors.New("give the process ID of at least one server")
	}
	var captures errgroup.Group
	counts := make([]tally, len(pids))
	for i, pid := range pids {
		counts[i] = tally{}
		captures.Go(func() error { return capture(pid, duration, p, counts[i]) })
	}
	if err := captures.Wait(); err != nil {
		return err
	}
	total, err := countEvents(pids, duration) // after the capture, whose readers would add wake-ups
	if err != nil {
		return err
	}
	for _, t := range counts {
		for name, n := range t {
			total[name] += n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(total)) {
		fmt.Printf("%9.1f  %s\n", float64(total[name])/duration.Seconds(), name)
	}
	return nil
}
