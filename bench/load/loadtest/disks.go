package loadtest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
)

const (
	// smallDiskSize is the size of a disk that a scenario can fill, in MiB. A node stores about 100 kB.
	smallDiskSize = 32
	// storeFile contains a node's Raft log.
	storeFile = "raft.db"
	// flippedBits is the number of bits to flip, which is enough to corrupt data that is in use.
	flippedBits = 64
	fillFile    = "other-files"
)

// smallDisks returns the regions whose disks the scenario fills.
func (s *Scenario) smallDisks() (out []string) {
	for _, f := range s.Faults {
		if f.Action.Verb == FillDisk {
			out = append(out, f.Action.Region)
		}
	}
	return out
}

func (r *run) injectDiskFault(ctx context.Context, a Action) error {
	if a.Verb == DamageDisk {
		n := r.mesh.lastStopped(a.Region)
		if n == nil {
			return fmt.Errorf("no stopped node in region %q", a.Region)
		}
		file := filepath.Join(r.mesh.dir, n.name, dataDir, storeFile)
		if err := flipBits(file, rand.New(rand.NewPCG(r.s.Seed, 0))); err != nil {
			return err
		}
		r.mark("flipped %d bits on the disk of %s", flippedBits, n.name)
		return nil
	}
	n, err := r.mesh.choose(ctx, a.Region)
	if err != nil {
		return err
	}
	// The small disk is mounted only in the node's mount namespace.
	file := filepath.Join(fmt.Sprintf("/proc/%d/root", n.cmd.Process.Pid), r.mesh.dir, n.name, dataDir, fillFile)
	if a.Verb == FreeDisk {
		if err := os.Remove(file); err != nil {
			return err
		}
		r.mark("freed space on the disk of %s", n.name)
		return nil
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	written, err := io.CopyN(f, zeros{}, 2*smallDiskSize<<20)
	if err == nil {
		return fmt.Errorf("the disk of %s is still not full after writing %d MiB", n.name, written>>20)
	}
	r.mark("filled the disk of %s", n.name)
	return nil
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

// flipBits flips one bit in each of several randomly chosen non-zero bytes of a file.
func flipBits(file string, random *rand.Rand) error {
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if bytes.Count(b, []byte{0}) == len(b) {
		return fmt.Errorf("%s is empty", file)
	}
	for left := flippedBits; left > 0; {
		if at := random.IntN(len(b)); b[at] != 0 {
			b[at] ^= 1 << random.IntN(8)
			left--
		}
	}
	return os.WriteFile(file, b, 0o600)
}
