//go:build !unix

package main

func keepOwner(string) error { return nil }
