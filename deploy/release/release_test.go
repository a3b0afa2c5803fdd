package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/lint"
	"maille/node/util/version"
)

const root = "../.."

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

// tree writes files, given by path, to a new directory.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for path, text := range files {
		must(t, writeTree(dir, []file{{path: path, data: []byte(text), executable: strings.HasPrefix(text, "#!")}}))
	}
	return dir
}

func TestArchives(t *testing.T) {
	c := contents{binary: file{path: "maille", executable: true}, licence: file{path: "LICENSE"}, thirdParty: []file{notices(nil)}}
	build := func(system string, zone *time.Location) file {
		r, err := newRelease(version.Checkout{Time: time.Unix(1.7e9, 0).In(zone)}, "v1.2.3-rc.1", "")
		must(t, err)
		f, err := r.archive(platform{system, "amd64"}, c)
		must(t, err)
		return f
	}
	for system, extension := range map[string]string{"linux": ".tar.gz", "windows": ".zip"} {
		top, f := "maille-v1.2.3-rc.1-"+system+"-amd64", build(system, time.UTC)
		if !bytes.Equal(f.data, build(system, time.FixedZone("", 3600)).data) {
			t.Errorf("%s depends on the time zone", f.path)
		}
		if got := modes(t, f); f.path != top+extension || got[top+"/maille"] != 0o755 || got[top+"/THIRD_PARTY_NOTICES.txt"] != 0o644 {
			t.Errorf("%s contains %v", f.path, got)
		}
	}
}

// modes returns the modes of an archive's entries, by path.
func modes(t *testing.T, archive file) map[string]fs.FileMode {
	t.Helper()
	out, data := make(map[string]fs.FileMode), bytes.NewReader(archive.data)
	if strings.HasSuffix(archive.path, ".zip") {
		z, err := zip.NewReader(data, data.Size())
		must(t, err)
		for _, f := range z.File {
			out[f.Name] = f.Mode()
		}
		return out
	}
	z, err := gzip.NewReader(data)
	must(t, err)
	r := tar.NewReader(z)
	for h, err := r.Next(); err == nil; h, err = r.Next() {
		out[h.Name] = h.FileInfo().Mode()
	}
	return out
}

func TestPackagedManualLinks(t *testing.T) {
	t.Chdir(root)
	files, err := manual()
	must(t, err)
	var pages []lint.Source
	shipped := make(map[string]bool)
	for _, f := range files {
		shipped[f.path], shipped[filepath.Dir(f.path)] = true, true
		if strings.HasSuffix(f.path, ".md") {
			pages = append(pages, lint.Source{Path: f.path, Text: string(f.data)})
		}
	}
	if !shipped["mesh.md"] {
		t.Error("mesh.md, to which postinst refers, is missing")
	}
	for _, wrong := range lint.Links(pages, func(path string) bool { return shipped[path] }) {
		t.Error(wrong)
	}
}

// The packages install the files that the unit and the scripts refer to.
func TestInstalledPaths(t *testing.T) {
	recipe := read(t, "nfpm.yaml")
	_, start, _ := strings.Cut(read(t, "../maille.service"), "\nExecStart=")
	for _, path := range append(strings.Fields(read(t, "scripts/postinst")), strings.Fields(start)[0]) {
		if strings.HasPrefix(path, "/usr/") && path != "/usr/sbin/nologin" && !strings.Contains(recipe, "dst: "+strings.TrimSuffix(path, "/mesh.md")) {
			t.Errorf("the packages lack %s", path)
		}
	}
}

// Each script acts for the right arguments of dpkg and rpm. In particular, an upgrade does not stop the node.
func TestScripts(t *testing.T) {
	const stub = "#!/bin/sh\necho acted\n"
	dir := tree(t, map[string]string{"getent": stub, "systemctl": stub, "sysctl": stub, "rmdir": stub, "run/systemd/system/unit": "", "etc/maille/node.yaml": ""})
	relocate := strings.NewReplacer(" /run/", " run/", "/etc/", "etc/", " /var/", " var/")
	for script, acts := range map[string][]string{"postinst": {"configure", "1", "2"}, "prerm": {"remove", "0"}, "postrm": {"purge", "0"}} {
		for _, argument := range []string{"configure", "upgrade", "abort-upgrade", "remove", "purge", "0", "1", "2"} {
			cmd := exec.Command("sh", "-c", relocate.Replace(read(t, "scripts/"+script)), script, argument)
			cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir}
			if out, err := cmd.CombinedOutput(); err != nil || (len(out) > 0) != slices.Contains(acts, argument) {
				t.Errorf("%s %s: %q, %v", script, argument, out, err)
			}
		}
	}
}

// The bash completion script queries the maille that is on PATH.
func TestCompletion(t *testing.T) {
	dir := tree(t, map[string]string{"maille": "#!/bin/sh\n[ \"$1 $2\" = '__complete st' ] && printf 'status\\n:4\\n'\n"})
	files, err := systemFiles(platform{"darwin", "arm64"})
	must(t, err)
	must(t, writeTree(dir, files))
	bash := exec.Command("bash", "-c", `compopt() { :; }; _init_completion() { words=("${COMP_WORDS[@]}") cword=$COMP_CWORD cur=${words[cword]} prev=${words[cword-1]}; }
. completion/maille.bash; COMP_WORDS=(maille st) COMP_CWORD=1 COMP_LINE="maille st" COMP_POINT=9 COMP_TYPE=9
__start_maille; echo "${COMPREPLY[@]}"`)
	bash.Dir, bash.Env = dir, append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	if b, err := bash.CombinedOutput(); err != nil || strings.TrimSpace(string(b)) != "status" {
		t.Errorf("bash completes maille st: %v, %s", err, b)
	}
}

func TestInvalidVersions(t *testing.T) {
	for _, v := range []string{"(devel)", "1.2.3", "v1.2.3 beta", "v1.2.3-" + strings.Repeat("a", versionLimit)} {
		if _, err := newRelease(version.Checkout{}, v, ""); err == nil {
			t.Errorf("%q is accepted", v)
		}
	}
	t.Chdir(t.TempDir())
	if err := run("package", nil, options{out: "bin"}); err == nil || !strings.Contains(err.Error(), "VERSION=") {
		t.Errorf("outside a clone: %v", err)
	}
}

func TestPackageOrder(t *testing.T) {
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip("dpkg is not installed")
	}
	ascending := []string{
		"v0.0.0-20261228000000-7ccfa534ffff", version.Release + "-rc.1", version.Release,
		version.Checkout{Commit: "ffffffff", Time: time.Unix(1.8e9, 0)}.Build().Version,
		version.Checkout{Commit: "00000000", Time: time.Unix(1.8e9+1, 0)}.Build().Version,
	}
	for i, newer := range ascending[1:] {
		if exec.Command("dpkg", "--compare-versions", packageVersion(ascending[i]), "lt", packageVersion(newer)).Run() != nil {
			t.Errorf("%s does not upgrade %s", newer, ascending[i])
		}
	}
}

func TestChartVersion(t *testing.T) {
	if want := "\nappVersion: " + version.Release + "\n"; !strings.Contains(read(t, "../helm/maille/Chart.yaml"), want) {
		t.Errorf("Chart.yaml lacks %q", want)
	}
}

func TestTypeCheck(t *testing.T) {
	dir := tree(t, map[string]string{
		"dep.go":  "package dep\nfunc Everywhere() int { return unchecked }",
		"good.go": "package app\nimport `dep`\nfunc f() int { return dep.Everywhere() }",
		"bad.go":  "package app\nimport `dep`\nfunc f() int { return dep.OnlyOnLinux() }",
	})
	checker := newTypeChecker()
	check := func(name string) error {
		return checker.check([]goPackage{
			{ImportPath: "dep", Dir: dir, GoFiles: []string{"dep.go"}},
			{ImportPath: "app", Dir: dir, GoFiles: []string{name}, Module: &goModule{Main: true}},
		}, "amd64")
	}
	must(t, check("good.go"))
	if err := check("bad.go"); err == nil || !strings.Contains(err.Error(), "dep.OnlyOnLinux") {
		t.Errorf("an undefined function: %v", err)
	}
}
