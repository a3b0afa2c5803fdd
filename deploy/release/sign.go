package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	checksumsName = "SHA256SUMS"
	signatureName = checksumsName + ".asc"
)

// signingKey is the fingerprint of an OpenPGP key in the user's GnuPG keyring, or empty for an unsigned release.
type signingKey string

// fingerprintPattern excludes names and short key IDs, for which gpg would use the first key that matches. A final "!"
// selects exactly that subkey.
var fingerprintPattern = regexp.MustCompile(`^([[:xdigit:]]{40}|[[:xdigit:]]{64})!?$`)

// openSigningKey makes a trial signature, because only that proves that the key, its passphrase and its token work.
func openSigningKey(fingerprint string) (signingKey, error) {
	if fingerprint == "" {
		return "", nil
	}
	key := signingKey(strings.ReplaceAll(fingerprint, " ", ""))
	if !fingerprintPattern.MatchString(string(key)) { // the error omits the value, which may be a secret
		return "", errors.New("SIGNING_KEY must be a key's full fingerprint; list yours:  gpg --list-secret-keys")
	}
	if _, err := key.sign([]byte("trial signature for a maille release\n")); err != nil {
		return "", fmt.Errorf("cannot sign with SIGNING_KEY=%s, so nothing was built: %w\n"+
			"check that gpg --list-secret-keys shows the key, that it has not expired, and that you can unlock it",
			key, err)
	}
	return key, nil
}

// writeChecksums completes the release in dir. It writes the checksums last, so a release that could not be signed has
// none.
func writeChecksums(dir string, sums []byte, key signingKey) error {
	files, status := []file{{path: checksumsName, data: sums}}, "is UNSIGNED; to sign it, set SIGNING_KEY=FINGERPRINT"
	if key != "" {
		signature, err := key.sign(sums)
		if err != nil {
			return fmt.Errorf("the release in %s is incomplete, because signing failed: %w\nrun make release again",
				dir, err)
		}
		files, status = []file{{path: signatureName, data: signature}, files[0]}, "is signed with key "+string(key)
	}
	if err := writeTree(dir, files); err != nil {
		return err
	}
	fmt.Println("The release in", dir, status)
	return nil
}

// sign returns a detached signature of data, after verifying it as docs/releases.md tells users to.
func (k signingKey) sign(data []byte) ([]byte, error) {
	dir, err := os.MkdirTemp("", "maille-sign")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	signed, signature := filepath.Join(dir, checksumsName), filepath.Join(dir, signatureName)
	keyring := filepath.Join(dir, "publisher.gpg")
	if err := os.WriteFile(signed, data, 0o600); err != nil {
		return nil, err
	}
	for _, args := range [][]string{
		{
			"gpg", "--batch", "--local-user", string(k), "--digest-algo", "SHA512", "--no-textmode", "--armor",
			"--output", signature, "--detach-sign", signed,
		},
		{"gpg", "--batch", "--no-armor", "--output", keyring, "--export", string(k)},
		{"gpgv", "--keyring", keyring, signature, signed},
	} {
		var stderr bytes.Buffer
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, &stderr // gpg finds the terminal for its prompts
		if err := cmd.Run(); err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
		}
	}
	return os.ReadFile(signature)
}
