package loadtest

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"

	"maille/bench/load/access"
	"maille/bench/load/wan"
	"maille/node/config"
)

// member is one node of the mesh, running as a process in its region's namespace.
type member struct {
	name   string
	region *wan.Region
	ip     string
	admin  string // address inside the region
	log    string // path of the log file
	cmd    *exec.Cmd
	http   *http.Client // dials from inside the region
	exited chan struct{}
	// The node's launch parameters, and the number of earlier starts.
	binary string
	expect int
	seeds  []string
	starts int
	small  bool // runs on its own small disk, for the "fill disk" fault

	mu            sync.Mutex // guards the fields below
	stopped       bool       // stopped deliberately, by a fault or at the end of the run
	frozen        bool
	exit          error   // set when the process has exited
	before, after reading // the reading at the end of the ramp, and the latest one
}

// signalAddr returns the address that clients connect to.
func (m *member) signalAddr() string {
	return net.JoinHostPort(m.ip, fmt.Sprint(config.Default().Ports.Signal))
}

// adminPort is the metrics port of a region's first node. Further nodes use consecutive ports.
const adminPort = 6789

// dataDir is the name of a node's data directory.
const dataDir = "data"

// settings returns the configuration of a node. All other settings keep their defaults, as in a typical deployment.
func (m *mesh) settings(n *member, home string, expect int, seeds []string) map[string]any {
	settings := map[string]any{
		"name": n.name, "region": n.region.Name(), "cluster": clusterName, "bind": n.ip, "advertise": n.ip, "admin": n.admin,
		"data_dir": filepath.Join(home, dataDir), "certs_dir": filepath.Join(home, "certs"), "bootstrap_expect": expect,
		"keys": map[string]string{m.key.ID: m.key.Secret}, "gossip_keys": []string{base64.StdEncoding.EncodeToString(m.gossip)}, "seeds": seeds,
	}
	// RTTs measured on a saturated machine could change the scenario's distribution.
	settings["region_learning"] = config.LearnNothing
	if m.turnCertificate != nil {
		settings["turn"] = map[string]any{
			"domain": access.OwnTURNDomain, "tls_port": turnPort,
			"cert": filepath.Join(m.dir, turnCertFile), "key": filepath.Join(m.dir, turnKeyFile),
		}
	}
	return settings
}

// launch starts a node with its own certificate and configuration.
func (m *mesh) launch(n *member, expect int, seeds []string) error {
	n.expect, n.seeds = expect, seeds
	home := filepath.Join(m.dir, n.name)
	id, err := m.ca.Issue(n.name, n.region.Name(), nil, 0)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(home, 0o700); err != nil {
		return err
	}
	if err := id.SaveDir(filepath.Join(home, "certs")); err != nil {
		return err
	}
	b, err := json.Marshal(m.settings(n, home, expect, seeds)) // JSON is valid YAML
	if err != nil {
		return err
	}
	file := filepath.Join(home, "node.yaml")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		return err
	}
	n.log = filepath.Join(m.logs, n.name+".log")
	if n.starts > 0 {
		n.log = filepath.Join(m.logs, fmt.Sprintf("%s.%d.log", n.name, n.starts+1))
	}
	log, err := os.Create(n.log)
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own descriptor
	n.cmd = exec.Command(n.binary, "serve", "--config", file)
	if n.small {
		onSmallDisk(n.cmd, filepath.Join(home, dataDir))
	}
	n.cmd.Stdout, n.cmd.Stderr = log, log
	setProcessGroup(n.cmd)
	if err := n.region.Start(n.cmd); err != nil {
		return fmt.Errorf("starting node %s: %w", n.name, err)
	}
	go func() { // returns when the process exits, which mesh.close waits for
		err := n.cmd.Wait()
		n.mu.Lock()
		n.exit = err
		n.mu.Unlock()
		close(n.exited)
	}()
	return nil
}

// alive reports whether the process is running and has not been asked to stop.
func (n *member) alive() bool {
	select {
	case <-n.exited:
		return false
	default:
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.stopped
}

// stop signals the process and takes the node out of load balancing.
func (n *member) stop(s syscall.Signal) {
	n.mu.Lock()
	n.stopped = true
	n.mu.Unlock()
	_ = n.cmd.Process.Signal(s) // it may have exited already
}

// crashed returns a description if the process exited unexpectedly, and "" otherwise.
func (n *member) crashed() string {
	select {
	case <-n.exited:
	default:
		return ""
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopped {
		return ""
	}
	return fmt.Sprintf("node %s exited unexpectedly (%v): %s", n.name, n.exit, exitReason(n.log))
}

// ready reports whether the node accepts clients.
func (n *member) ready(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.signalAddr()+"/readyz", nil)
	if err != nil {
		return false
	}
	res, err := n.http.Do(req)
	if err != nil {
		return false
	}
	_ = res.Body.Close()
	return res.StatusCode == http.StatusOK
}
