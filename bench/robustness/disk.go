package robustness

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"time"
	"unsafe"

	"maille/bench/robustness/readback"
	"maille/bench/robustness/schedule"
)

// scanInterval is how often the disks are read. A chunk that exists for less time can go unnoticed.
const scanInterval = readback.FrameInterval

// disks holds the recording directories. Each process reaches its disk through its own symbolic link, so that a kill
// can take the disk away from it while other nodes continue to use that disk.
type disks struct {
	run *recordingRun
	dir string // has one subdirectory for each disk

	mu      sync.Mutex           // guards the fields below
	mounts  map[string]string    // the disk behind each link
	changed map[string]time.Time // the modification time of each file when it was last read
}

func newDisks(r *recordingRun) *disks {
	return &disks{run: r, dir: r.newDir(), mounts: make(map[string]string), changed: make(map[string]time.Time)}
}

// mount returns the record.dir for a new process of a node.
func (d *disks) mount(node string) string {
	disk := node
	if d.run.Setting(schedule.Storage).Target == schedule.SharedDisk {
		disk = schedule.SharedDisk
	}
	link := filepath.Join(d.run.newDir(), "recordings")
	check(os.MkdirAll(filepath.Join(d.dir, disk), 0o750))
	check(os.Symlink(filepath.Join(d.dir, disk), link))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mounts[link] = disk
	return link
}

// unmount leaves a killed process with an empty directory, and closes its handles to the real one.
func (d *disks) unmount(p *process) {
	d.scan()
	d.run.scanJournals(p)
	check(os.Remove(p.recordDir))
	check(os.Mkdir(p.recordDir, 0o750))
	closeRoots(reflect.ValueOf(p.node), p.recordDir, make(map[visit]bool))
}

// wipe empties the disk of a node that is down. A shared disk is not that node's.
func (d *disks) wipe(node string) {
	check(os.RemoveAll(filepath.Join(d.dir, node)))
	d.run.count("faults: wiped disks")
	d.run.locked(func() { d.run.wipes = append(d.run.wipes, d.run.now().Duration()) })
}

type visit struct {
	at unsafe.Pointer
	as reflect.Type
}

// closeRoots closes each os.Root under dir that v refers to, as the kernel would when the process dies. A handle
// outlives its path, and the nodes have no hook for their file system. The node's goroutines must be blocked.
func closeRoots(v reflect.Value, dir string, visited map[visit]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		key := visit{v.UnsafePointer(), v.Type()}
		if v.IsNil() || visited[key] {
			return
		}
		visited[key] = true
		if v.Type() != reflect.TypeFor[*os.Root]() {
			closeRoots(v.Elem(), dir, visited)
		} else if root := (*os.Root)(key.at); strings.HasPrefix(root.Name(), dir) {
			_ = root.Close() // it may be closed already
		}
	case reflect.Interface:
		closeRoots(v.Elem(), dir, visited)
	case reflect.Struct:
		if owner := v.Type().PkgPath(); owner == "" || strings.HasPrefix(owner, "maille/node") {
			for _, field := range v.Fields() {
				closeRoots(field, dir, visited)
			}
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() > reflect.Complex128; i++ { // numbers refer to nothing
			closeRoots(v.Index(i), dir, visited)
		}
	case reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			closeRoots(entries.Value(), dir, visited)
		}
	}
}

// scan reports new and changed files to the run. It returns the paths of all files and directories, each of which
// starts with the name of its disk.
func (d *disks) scan() (paths []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	root := os.DirFS(d.dir)
	check(fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil { // a node has deleted it meanwhile
			return nil
		}
		paths = append(paths, path)
		if entry.IsDir() || !isChunk(path) && !isFinished(path) && !isTranscript(path) {
			return nil
		}
		if info, err := entry.Info(); err == nil && info.Size() > 0 && !info.ModTime().Equal(d.changed[path]) {
			if content, err := fs.ReadFile(root, path); err == nil {
				d.changed[path] = info.ModTime()
				d.run.stored.add(path, content)
			}
		}
		return nil
	}))
	return paths
}

// read returns the file at a location that a node has reported.
func (d *disks) read(location string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for link, disk := range d.mounts {
		if name, ok := strings.CutPrefix(location, link); ok {
			return os.ReadFile(filepath.Join(d.dir, disk, name))
		}
	}
	return nil, fmt.Errorf("%q is on no disk", location)
}
