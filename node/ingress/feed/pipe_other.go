//go:build !linux

package feed

func growPipe(any) {}
