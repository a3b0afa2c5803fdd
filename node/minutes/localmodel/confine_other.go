//go:build !linux || !(amd64 || arm64)

package localmodel

import (
	"fmt"
	"os/exec"
)

func startConfined(*exec.Cmd) (unconfined, err error) {
	return nil, fmt.Errorf("%s only runs on %s", Product.Title, platform)
}
