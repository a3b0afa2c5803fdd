//go:build !unix

package filesystem

import "os"

func sameOwner(*os.File, os.FileInfo) error { return nil }
