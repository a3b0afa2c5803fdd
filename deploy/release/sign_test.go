package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// useKeyring gives the test an empty GnuPG home, and returns its directory.
func useKeyring(t *testing.T) string {
	t.Helper()
	for _, program := range []string{"gpg", "gpg-agent", "gpgconf", "gpgv", "sha256sum"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(program + " is not installed")
		}
	}
	home, err := os.MkdirTemp("", "gpg") // t.TempDir can be too long for the agent's socket
	must(t, err)
	t.Setenv("GNUPGHOME", home)
	t.Cleanup(func() {
		must(t, exec.Command("gpgconf", "--homedir", home, "--kill", "gpg-agent").Run())
		must(t, os.RemoveAll(home))
	})
	// The agent prompts through a script, never on the developer's screen, and does not cache the answer.
	settings := "pinentry-program " + filepath.Join(home, "pinentry") + "\nignore-cache-for-signing\ns2k-count 65536\n"
	must(t, writeTree(home, []file{{path: "gpg-agent.conf", data: []byte(settings)}}))
	return home
}

// enterPassphrase sets the answer to the agent's prompts.
func enterPassphrase(t *testing.T, home, passphrase string) {
	t.Helper()
	script := "#!/bin/sh\necho OK\nwhile read -r line; do\n" +
		"[ \"$line\" != GETPIN ] || echo 'D " + passphrase + "'\necho OK\n[ \"$line\" != BYE ] || exit 0\ndone\n"
	must(t, writeTree(home, []file{{path: "pinentry", data: []byte(script), executable: true}}))
}

// generateKey returns the fingerprint of a new key that lasts for a day.
func generateKey(t *testing.T, name, usage, passphrase string, options ...string) string {
	t.Helper()
	out, err := exec.Command("gpg", append(options, "--batch", "--status-fd", "1", "--pinentry-mode", "loopback",
		"--passphrase", passphrase, "--quick-generate-key", name, "ed25519", usage, "1d")...).CombinedOutput()
	created := regexp.MustCompile(`KEY_CREATED . (\w+)`).FindSubmatch(out)
	if err != nil || created == nil {
		t.Fatalf("generating a key: %v\n%s", err, out)
	}
	return string(created[1])
}

// runManual runs the first shell block under a heading of docs/releases.md in dir.
func runManual(t *testing.T, heading, dir, fingerprint string) (string, error) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, root+"/docs/releases.md"), "\n## "+heading+"\n")
	_, block, found := strings.Cut(section, "```sh\n")
	if !found {
		t.Fatalf("the manual has no commands under %q", heading)
	}
	block, _, _ = strings.Cut(block, "```")
	cmd := exec.Command("sh", "-c", "make() { :; }\n"+strings.ReplaceAll(block, "FINGERPRINT", fingerprint))
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// checksums lists maille.deb with the given content, and a file that the user has not downloaded.
func checksums(content string) []byte {
	return fmt.Appendf(nil, "%x  maille.deb\n%x  maille.rpm\n", sha256.Sum256([]byte(content)), sha256.Sum256(nil))
}

func TestManualVerifiesASignedRelease(t *testing.T) {
	useKeyring(t)
	publisher, other := generateKey(t, "publisher", "sign", ""), generateKey(t, "other", "sign", "")
	key, err := openSigningKey(publisher[:4] + " " + publisher[4:])
	must(t, err)
	replace := func(dir, name string, data []byte) { must(t, writeTree(dir, []file{{path: name, data: data}})) }
	for name, tc := range map[string]struct {
		change func(dir string)
		valid  bool
	}{
		"intact":        {change: func(string) {}, valid: true},
		"tampered file": {change: func(dir string) { replace(dir, "maille.deb", []byte("forged")) }},
		"tampered file and checksums": {change: func(dir string) {
			replace(dir, "maille.deb", []byte("forged"))
			replace(dir, checksumsName, checksums("forged"))
		}},
		"another key": {change: func(dir string) {
			must(t, writeChecksums(dir, checksums("genuine"), signingKey(other)))
		}},
		"no signature":   {change: func(dir string) { must(t, os.Remove(filepath.Join(dir, signatureName))) }},
		"no listed file": {change: func(dir string) { must(t, os.Remove(filepath.Join(dir, "maille.deb"))) }},
	} {
		dir := tree(t, map[string]string{"maille.deb": "genuine"})
		must(t, writeChecksums(dir, checksums("genuine"), key))
		if out, err := runManual(t, "Sign a release", dir, publisher); err != nil {
			t.Fatalf("exporting the key: %v\n%s", err, out)
		}
		tc.change(dir)
		out, err := runManual(t, "Verify a release", dir, "")
		if (err == nil) != tc.valid || strings.Contains(out, "maille.deb: OK") != tc.valid {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestUnusableKeyFailsBeforeTheBuild(t *testing.T) {
	enterPassphrase(t, useKeyring(t), "wrong")
	t.Chdir(t.TempDir()) // any step of a build would fail here, with another error
	for name, fingerprint := range map[string]string{
		"a name":           "locked",
		"unknown":          strings.Repeat("A", 40),
		"expired":          generateKey(t, "expired", "sign", "", "--faked-system-time", "20200101T000000"),
		"not for signing":  generateKey(t, "certifying", "cert", ""),
		"wrong passphrase": generateKey(t, "locked", "sign", "secret"),
	} {
		err := run("release", nil, options{out: "bin", signingKey: fingerprint})
		if err == nil || !strings.Contains(err.Error(), "gpg --list-secret-keys") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFailedSigningLeavesNoChecksums(t *testing.T) {
	home := useKeyring(t)
	enterPassphrase(t, home, "secret")
	key, err := openSigningKey(generateKey(t, "publisher", "sign", "secret"))
	must(t, err)
	expectNothing := func(cause string) {
		dir := t.TempDir()
		err := writeChecksums(dir, checksums(""), key)
		if left, _ := os.ReadDir(dir); err == nil || len(left) > 0 {
			t.Errorf("%s: error %v, files %v", cause, err, left)
		}
	}
	enterPassphrase(t, home, "wrong")
	expectNothing("wrong passphrase")

	enterPassphrase(t, home, "secret")
	rejecting := tree(t, map[string]string{"gpgv": "#!/bin/sh\nexit 1\n"})
	t.Setenv("PATH", rejecting+string(os.PathListSeparator)+os.Getenv("PATH"))
	expectNothing("the signature does not verify")
}

func TestUnsignedReleaseSaysSo(t *testing.T) {
	t.Setenv("PATH", "") // it needs no GnuPG
	key, err := openSigningKey("")
	must(t, err)
	stdout, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	must(t, err)
	defer stdout.Close()
	dir, original := t.TempDir(), os.Stdout
	os.Stdout = stdout
	err = writeChecksums(dir, checksums(""), key)
	os.Stdout = original
	must(t, err)
	files, _ := os.ReadDir(dir)
	if out := read(t, stdout.Name()); !strings.Contains(out, "UNSIGNED") || len(files) != 1 {
		t.Errorf("printed %q, and wrote %v", out, files)
	}
	if got := read(t, filepath.Join(dir, checksumsName)); got != string(checksums("")) {
		t.Errorf("the checksums are %q", got)
	}
}
