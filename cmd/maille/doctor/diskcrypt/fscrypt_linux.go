package diskcrypt

import "golang.org/x/sys/unix"

// hasFscrypt reports whether a directory has an encryption policy, which new files inherit; see statx(2).
func hasFscrypt(dir string) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, 0, 0, &stat)
	return err == nil && stat.Attributes&unix.STATX_ATTR_ENCRYPTED != 0
}
