// Command network lends the WAN emulator of bench/load/wan to the browser tests; network.mjs is its only user.
//
// Its arguments are the names of the sites. It prints their addresses as one line of JSON, then answers each request on
// standard input with one line. It exits when standard input is closed or a request fails.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"

	"maille/bench/load/netpath"
	"maille/bench/load/wan"
)

const (
	seed = 1
	// Waking up for every packet would take up to a third of a core from the browsers.
	resolution = 3 * time.Millisecond
)

type site struct {
	Namespace string `json:"namespace"` // a path for nsenter
	Device    string `json:"device"`
	IPv4      string `json:"ipv4"`
	IPv6      string `json:"ipv6"`
}

// request sets the path between two sites if Path is set, and cuts or restores one direction if Cut is set.
//
// Otherwise it forwards TCP connections from a free port in From to a loopback port in To, without delay, and is
// answered with the free port. The empty name is the namespace in which this process was started.
type request struct {
	From, To string
	Path     *netpath.Path
	OneWay   bool // Path applies only from From to To
	Cut      *bool
	Port     int // 0 means the same number as the free port
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(names []string) error {
	network, err := wan.Open(names, seed)
	if err != nil {
		return err
	}
	network.SetResolution(resolution)
	var reply any
	reply, err = describe(network)
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); err == nil; {
		if err := out.Encode(reply); err != nil {
			return err
		}
		var r request
		if err = in.Decode(&r); err == nil {
			reply, err = r.apply(network)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func describe(network *wan.Network) (map[string]site, error) {
	sites := make(map[string]site)
	for _, name := range network.Names() {
		r := network.Region(name)
		err := r.Do(func() error {
			thread, err := os.Readlink("/proc/thread-self")
			sites[name] = site{Namespace: "/proc/" + thread + "/ns/net", Device: wan.Interface, IPv4: r.ClientIP(), IPv6: r.IPv6()}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return sites, nil
}

func (r request) apply(network *wan.Network) (any, error) {
	if r.Cut != nil {
		return nil, network.Cut(r.From, r.To, *r.Cut)
	}
	if r.Path == nil {
		return forward(network.Region(r.From), network.Region(r.To), r.Port)
	}
	set := func(p *netpath.Path) { *p = *r.Path }
	if r.OneWay {
		return nil, network.Change(r.From, r.To, set)
	}
	return nil, errors.Join(network.Change(r.From, r.To, set), network.Change(r.To, r.From, set))
}

// forward returns the port on which it listens. Its goroutines end with the process.
func forward(from, to *wan.Region, port int) (int, error) {
	listener, err := listen(from)
	if err != nil {
		return 0, err
	}
	free := listener.Addr().(*net.TCPAddr).Port
	if port == 0 {
		port = free
	}
	dial := new(net.Dialer).DialContext
	if to != nil {
		dial = to.Dial
	}
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := dial(context.Background(), "tcp", "127.0.0.1:"+strconv.Itoa(port))
			if err != nil {
				_ = near.Close()
				continue
			}
			go pipe(near, far)
			go pipe(far, near)
		}
	}()
	return free, nil
}

// listen binds all addresses of a site, but only loopback outside the emulated network.
func listen(in *wan.Region) (listener net.Listener, err error) {
	if in == nil {
		return net.Listen("tcp", "127.0.0.1:0")
	}
	err = in.Do(func() error {
		listener, err = net.Listen("tcp", ":0")
		return err
	})
	return listener, err
}

func pipe(to, from net.Conn) {
	_, _ = io.Copy(to, from)
	_ = to.Close()
}
