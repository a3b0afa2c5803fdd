package deploy_test

import (
	"path"
	"slices"
	"testing"
)

// The init container installs the engine where the node looks for it, on a volume that both mount.
func TestChartWithSpeechEngine(t *testing.T) {
	objects := mustRender(t, "paris", `{speech: {enabled: true, from: "/files/a, b"},
		extraVolumeMounts: [{name: files, mountPath: /files}]}`)
	p, dir := objects["StatefulSet paris"].Spec.Template.Spec, configOf(t, objects).Transcribe.EngineDir
	if len(p.InitContainers) != 1 {
		t.Fatalf("init containers: %+v", p.InitContainers)
	}
	installer := p.InitContainers[0]
	want := []string{"speech", "install", "--dir", dir, "--from", "/files/a, b"}
	if !slices.Equal(installer.Args, want) {
		t.Errorf("it runs %q, want %q", installer.Args, want)
	}
	for _, want := range []mount{{Name: "data", MountPath: path.Dir(dir)}, {Name: "files", MountPath: "/files"}} {
		if !slices.Contains(installer.VolumeMounts, want) || !slices.Contains(p.Containers[0].VolumeMounts, want) {
			t.Errorf("%+v is not mounted in both containers", want)
		}
	}
}

func TestChartWithMinutesModel(t *testing.T) {
	objects := mustRender(t, "paris", `{minutes: {enabled: true}}`)
	installers := objects["StatefulSet paris"].Spec.Template.Spec.InitContainers
	want := []string{"minutes", "install", "--dir", configOf(t, objects).Transcribe.Minutes.ModelDir}
	if len(installers) != 1 || !slices.Equal(installers[0].Args, want) {
		t.Errorf("init containers: %+v, want one that runs %q", installers, want)
	}
}

// An upgrade with --reuse-values has no speech or minutes section.
func TestChartWithoutSpeechEngine(t *testing.T) {
	for name, change := range map[string]func(map[string]any){
		"default": func(map[string]any) {},
		"older values": func(values map[string]any) {
			delete(values, "speech")
			delete(values, "minutes")
		},
	} {
		objects, err := render(t, change, nil)
		if err != nil {
			t.Fatal(err)
		}
		installers := objects["StatefulSet paris"].Spec.Template.Spec.InitContainers
		if dir := configOf(t, objects).Transcribe.EngineDir; dir != "" || len(installers) > 0 {
			t.Errorf("%s: engine_dir %q, init containers %+v", name, dir, installers)
		}
	}
}
