//go:build !linux

package loadtest

import "errors"

func shareCore(int, int) (release func(), err error) {
	return nil, errors.New("starving a node requires Linux")
}
