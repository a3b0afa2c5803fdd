package diskcrypt

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"testing"
	"testing/fstest"
)

// machine is a fake root with the layout of sysfs.
type machine fstest.MapFS

func (m machine) link(name, target string) {
	m[name] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(target)}
}

// device adds a block device, whose name is disk/partition for a partition.
func (m machine) device(name, number, uuid string, slaves ...string) {
	at := "devices/block/" + name
	m.link("sys/dev/block/"+number, "../../"+at)
	m.link("sys/class/block/"+path.Base(name), "../../"+at)
	m["sys/"+at+"/dev"] = &fstest.MapFile{Data: []byte(number)}
	if path.Dir(name) != "." {
		m["sys/"+at+"/partition"] = &fstest.MapFile{Data: []byte("1\n")}
	}
	if uuid != "" {
		m["sys/"+at+"/dm/uuid"] = &fstest.MapFile{Data: []byte(uuid + "\n")}
	}
	for _, s := range slaves {
		m.link("sys/"+at+"/slaves/"+s, "../../"+s)
	}
}

const mountinfo = `20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
21 20 253:0 / /luks rw - ext4 /dev/mapper/a rw
22 20 253:2 / /lvm rw shared:2 master:1 - xfs /dev/mapper/vg-a rw
23 20 253:3 / /half-lvm rw - xfs /dev/mapper/vg-b rw
24 20 9:0 / /raid rw - ext4 /dev/md0 rw
25 20 9:1 / /half-raid rw - ext4 /dev/md1 rw
26 20 259:0 / /raid-partition rw - ext4 /dev/md0p1 rw
27 20 253:4 / /integrity rw - ext4 /dev/mapper/i rw
28 21 0:40 / /luks/nfs rw - nfs4 files:/a rw
29 20 253:0 / /covered rw - ext4 /dev/mapper/a rw
30 29 8:1 /a /covered rw - ext4 /dev/sda1 rw
31 20 253:0 / /with\040space rw - ext4 /dev/mapper/a rw
32 20 0:41 / /btrfs rw - btrfs /dev/mapper/a rw
33 20 0:42 / /half-btrfs rw - btrfs /dev/dm-5 rw
34 20 253:5 / /luks-on-raid rw - ext4 /dev/mapper/r rw
35 20 253:6 / /cycle rw - ext4 /dev/mapper/c rw
truncated
`

func TestOnDMCrypt(t *testing.T) {
	m := machine{"proc/self/mountinfo": {Data: []byte(mountinfo)}}
	m.device("sda", "8:0", "")
	m.device("sda/sda1", "8:1", "")
	m.device("sdb", "8:16", "")
	m.device("dm-0", "253:0", "CRYPT-LUKS2-1f-a", "sdb")
	m.device("dm-1", "253:1", "CRYPT-PLAIN-b", "sdb")
	m.device("dm-2", "253:2", "LVM-a", "md0")
	m.device("dm-3", "253:3", "LVM-b", "dm-0", "sda1")
	m.device("dm-4", "253:4", "CRYPT-INTEGRITY-i", "sdb")
	m.device("dm-5", "253:5", "CRYPT-LUKS1-2e-r", "md1")
	m.device("dm-6", "253:6", "LVM-c", "dm-6")
	m.device("md0", "9:0", "", "dm-0", "dm-1")
	m.device("md0/md0p1", "259:0", "")
	m.device("md1", "9:1", "", "dm-0", "sdb")
	m.link("dev/mapper/a", "../dm-0")
	for _, member := range []string{"a/devices/dm-0", "a/devices/dm-1", "b/devices/dm-5", "b/devices/sdb"} {
		m.link("sys/fs/btrfs/"+member, "../../../../devices/block/"+path.Base(member))
	}
	for want, dirs := range map[bool][]string{
		true: {"/luks", "/luks/a/b", "/lvm", "/raid", "/raid-partition", "/with space/a", "/btrfs", "/luks-on-raid"},
		false: {
			"/", "/luks2", "/half-lvm", "/half-raid", "/integrity", "/luks/nfs/a", "/covered", "/half-btrfs", "/cycle",
		},
	} {
		for _, dir := range dirs {
			if got, err := onDMCrypt(fstest.MapFS(m), dir); got != want || err != nil {
				t.Errorf("%s: got %v and %v, want %v", dir, got, err, want)
			}
		}
	}
	if got, err := onDMCrypt(fstest.MapFS{}, "/"); got || err == nil {
		t.Errorf("without /proc: %v, %v", got, err)
	}
}

func TestNearestExisting(t *testing.T) {
	target, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	if got, err := nearestExisting(filepath.Join(link, "not", "yet")); got != target || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, target)
	}
}
