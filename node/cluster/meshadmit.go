package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/identity"
	"maille/mesh/view"
	"maille/relay/fault"
)

// readmitInterval is how often an expelled node is verified again, in case it has received a new credential.
const readmitInterval = 5 * time.Second

// admission holds what the cluster requires of nodes that have enrolled with a credential, beyond a valid certificate.
type admission struct {
	revoked  atomic.Pointer[[]string] // sorted credential IDs; nil if there are none
	expelled atomic.Pointer[[]string] // members that failed admit; nil if there are none
	changed  chan struct{}            // capacity 1; signals a change of revoked or of the members
}

func (a *admission) notify() {
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

// filter removes the expelled nodes, which still have the gossip key. The cluster then treats them as failed.
func (a *admission) filter(v view.Snapshot) view.Snapshot {
	if names := a.expelled.Load(); names != nil {
		v.Nodes = slices.DeleteFunc(slices.Clone(v.Nodes), func(n view.Node) bool { return slices.Contains(*names, n.Name) })
	}
	return v
}

// RevokeCredentials refuses the nodes that use one of the given enrolment credentials, and closes their connections. ids
// is the complete, sorted list. It does not block, and must not be called concurrently.
func (m *Mesh) RevokeCredentials(ids []string) {
	if old := m.admission.revoked.Load(); len(ids) > 0 && (old == nil || !slices.Equal(*old, ids)) {
		m.admission.revoked.Store(&ids)
		m.admission.notify()
	}
}

// admit runs in each handshake with an enrolled node.
func (m *Mesh) admit(p identity.Peer) error {
	if ids := m.admission.revoked.Load(); ids != nil && slices.Contains(*ids, p.Credential) {
		return fmt.Errorf("enrolment credential %s is revoked", p.Credential)
	}
	if !m.isStarted() {
		return nil
	}
	if n, ok := m.gossip.Snapshot().Node(p.Name); ok && n.Region != p.Region {
		return fmt.Errorf("%s advertises region %s, but its enrolment credential is for %s", p.Name, n.Region, p.Region)
	}
	return nil
}

// enforceAdmission applies admit to open connections whenever its result may have changed. It asks for a new handshake,
// so that a node that has replaced its credential keeps the connections that it opened with the old one.
func (m *Mesh) enforceAdmission() {
	var (
		revoked  *[]string
		verified map[string]string // the region that each member advertised when it was verified
		expelled []string
		readmit  <-chan time.Time
	)
	for {
		var due []string
		select {
		case <-m.ctx.Done():
			return
		case <-m.admission.changed:
		case <-readmit:
			due, readmit = slices.Clone(expelled), nil
		}
		if now := m.admission.revoked.Load(); now != revoked {
			revoked, verified = now, nil
			due = slices.Concat(due, m.Peers(), m.mux.Connected(), m.pool.Connected()) // a connection can exist without gossip
		}
		members := make(map[string]string)
		for _, n := range m.gossip.Snapshot().Nodes {
			if n.Name != m.self.Name && n.State != view.Left && identity.MayBeEnrolled(n.Name) {
				if members[n.Name] = n.Region; verified[n.Name] != n.Region {
					due = append(due, n.Name)
				}
			}
		}
		verified = members
		if expelled = m.verifyAll(due, expelled, members); len(expelled) == 0 {
			m.admission.expelled.Store(nil)
			continue
		}
		m.admission.expelled.Store(new(expelled))
		if readmit == nil {
			readmit = time.After(readmitInterval)
		}
	}
}

// verifyAll verifies the enrolled nodes among due, and returns the members that are expelled afterwards.
func (m *Mesh) verifyAll(due, expelled []string, members map[string]string) []string {
	slices.Sort(due)
	due = slices.DeleteFunc(slices.Compact(due), func(name string) bool { return !identity.MayBeEnrolled(name) })
	results := make([]error, len(due))
	var wg sync.WaitGroup
	for i, name := range due {
		fault.Critical(&wg, func() { results[i] = m.verify(name) })
	}
	wg.Wait()
	out := make(map[string]bool)
	for _, name := range expelled {
		out[name] = true
	}
	for i, name := range due {
		if err := results[i]; err == nil {
			delete(out, name)
		} else if errors.Is(err, identity.ErrNotAdmitted) && !out[name] {
			m.log.Warn("expelled a node from the cluster", "peer", name, "err", err)
			out[name] = true
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(out)), func(name string) bool { return members[name] == "" })
}

// verify closes all connections with a node unless it passes a new handshake. A node that was only unreachable
// reconnects.
func (m *Mesh) verify(name string) error {
	addr, err := m.ClusterAddr(name)
	if err == nil {
		err = m.pool.Verify(m.ctx, name, addr)
	}
	if err != nil && m.ctx.Err() == nil {
		m.mux.Disconnect(name)
		m.pool.Disconnect(name)
		m.links.Forget(name) // membersChanged dials it again
	}
	return err
}
