// Package diskcrypt finds out whether Linux encrypts a directory, with fscrypt or with dm-crypt below its file system,
// also below LVM or RAID. It cannot see encryption by a hypervisor, a disk, a file server or ZFS.
package diskcrypt

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// maxDepth limits the stack of block devices. LVM on RAID on LUKS on a partition has four layers.
const maxDepth = 16

// cipherTypes lists the types that cryptsetup puts into the UUID of an encrypted device, as in CRYPT-LUKS2-. It uses
// the same prefix for VERITY and INTEGRITY, which do not encrypt.
var cipherTypes = []string{"LUKS1", "LUKS2", "PLAIN", "LOOPAES", "TCRYPT", "BITLK", "FVAULT2"}

// onDMCrypt reports whether everything that is written to dir passes through dm-crypt. root contains proc, sys and dev.
// dir is absolute, and contains no symbolic links.
func onDMCrypt(root fs.FS, dir string) (bool, error) {
	table, err := fs.ReadFile(root, "proc/self/mountinfo")
	if err != nil {
		return false, err
	}
	return allEncrypted(root, devicesOf(root, mountOf(string(table), dir)), 0), nil
}

// mount is a line of mountinfo; see proc_pid_mountinfo(5).
type mount struct{ device, point, fileSystem, source string }

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mountOf returns the mount that contains dir: the deepest, and of those the latest.
func mountOf(table, dir string) (found mount) {
	for line := range strings.Lines(table) {
		before, after, _ := strings.Cut(line, " - ")
		head, tail := strings.Fields(before), strings.Fields(after)
		if len(head) < 5 || len(tail) < 2 {
			continue
		}
		m := mount{device: head[2], point: unescape.Replace(head[4]), fileSystem: tail[0], source: tail[1]}
		if strings.HasPrefix(dir+"/", strings.TrimSuffix(m.point, "/")+"/") && len(m.point) >= len(found.point) {
			found = m
		}
	}
	return found
}

// devicesOf returns the kernel's names of the block devices that hold a file system, such as dm-0.
func devicesOf(root fs.FS, m mount) []string {
	if m.fileSystem != "btrfs" {
		target, err := fs.ReadLink(root, "sys/dev/block/"+m.device)
		if err != nil {
			return nil
		}
		return []string{path.Base(target)}
	}
	// Btrfs has a device number of its own, and mountinfo names only one of its devices.
	source, err := fs.ReadLink(root, strings.TrimPrefix(m.source, "/")) // /dev/mapper holds links
	if err != nil {
		source = m.source
	}
	matches, _ := fs.Glob(root, "sys/fs/btrfs/*/devices/"+path.Base(source))
	if len(matches) != 1 {
		return nil
	}
	return names(root, path.Dir(matches[0]))
}

// allEncrypted requires every device to be encrypted, because one plain mirror or stripe exposes the data.
func allEncrypted(root fs.FS, devices []string, depth int) bool {
	plain := func(device string) bool {
		return !isDMCrypt(root, device) && !allEncrypted(root, below(root, device), depth+1)
	}
	return len(devices) > 0 && depth < maxDepth && !slices.ContainsFunc(devices, plain)
}

func isDMCrypt(root fs.FS, device string) bool {
	uuid, _ := fs.ReadFile(root, "sys/class/block/"+device+"/dm/uuid") // only the device mapper has one
	matches := func(t string) bool { return strings.HasPrefix(string(uuid), "CRYPT-"+t+"-") }
	return slices.ContainsFunc(cipherTypes, matches)
}

// below returns the devices on which a device stores its data.
func below(root fs.FS, device string) []string {
	at := "sys/class/block/" + device
	if _, err := fs.Stat(root, at+"/partition"); err != nil {
		return names(root, at+"/slaves")
	}
	target, err := fs.ReadLink(root, at)
	if err != nil {
		return nil
	}
	return []string{path.Base(path.Dir(target))} // a partition is a subdirectory of its disk
}

// names lists a directory, or returns nil if it cannot.
func names(root fs.FS, dir string) (out []string) {
	entries, err := fs.ReadDir(root, dir)
	if err != nil {
		return nil
	}
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out
}
