//go:build !linux

package diskcrypt

func hasFscrypt(string) bool { return false }
