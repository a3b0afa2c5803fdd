// Package blobpb defines the calls with which nodes copy and read each other's objects.
package blobpb
