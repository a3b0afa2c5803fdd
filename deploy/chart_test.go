package deploy_test

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/goccy/go-yaml"

	"maille/node/config"
)

// functions implements the Helm template functions that the chart uses. toYaml emits JSON, which is valid YAML and
// formats numbers the way Helm does.
var functions = template.FuncMap{
	"toYaml":    toJSON,
	"toJson":    toJSON,
	"indent":    indent,
	"contains":  func(part, s string) bool { return strings.Contains(s, part) },
	"nindent":   func(n int, s string) string { return "\n" + indent(n, s) },
	"quote":     func(v any) string { return fmt.Sprintf("%q", fmt.Sprint(v)) },
	"add":       func(a, b any) int { return number(a) + number(b) },
	"int":       number,
	"sha256sum": func(s string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(s))) },
	"splitList": func(sep, s string) []string { return strings.Split(s, sep) },
	"last":      func(s []string) string { return s[len(s)-1] },
	"get": func(m map[string]any, key string) any {
		if v, ok := m[key]; ok {
			return v
		}
		return ""
	},
	"default": func(otherwise, v any) any {
		if set, _ := template.IsTrue(v); !set {
			return otherwise
		}
		return v
	},
	"list": func(v ...any) []any { return v },
	"dict": func(pairs ...any) map[string]any {
		out := make(map[string]any)
		for pair := range slices.Chunk(pairs, 2) {
			out[pair[0].(string)] = pair[1]
		}
		return out
	},
	"fail": func(why string) (string, error) { return "", errors.New(why) },
	"required": func(why string, v any) (any, error) {
		if v == "" {
			return nil, errors.New(why)
		}
		return v, nil
	},
}

func indent(n int, s string) string {
	pad := strings.Repeat(" ", n)
	return pad + strings.ReplaceAll(s, "\n", "\n"+pad)
}

// chartFiles gives templates the other files of the chart.
type chartFiles struct{}

func (chartFiles) Get(name string) (string, error) {
	b, err := os.ReadFile(filepath.Join("helm/maille", name))
	return string(b), err
}

func toJSON(v any) (string, error) {
	b, err := json.Marshal(v)
	return string(b), err
}

// apis lists the API versions that the Kubernetes cluster supports.
type apis []string

func (a apis) Has(name string) bool { return slices.Contains(a, name) }

func number(v any) int {
	if f, ok := v.(float64); ok { // JSON numbers decode as float64
		return int(f)
	}
	n, _ := v.(int) // an absent value is 0
	return n
}

// object holds the fields of a Kubernetes object that the tests read.
type object struct {
	Kind     string
	Metadata struct {
		Name, Namespace string
		Labels          map[string]string
	}
	Data, StringData map[string]string
	Spec             struct {
		Replicas, MaxUnavailable int
		ServiceName              string
		PodManagementPolicy      string
		ClusterIP                string
		PublishNotReadyAddresses bool
		Selector                 map[string]any
		Ports                    []struct {
			Name, TargetPort string
			Port             int
		}
		Groups  any
		Metrics []struct {
			Pods struct{ Metric struct{ Name string } }
		}
		Template struct {
			Metadata struct{ Labels map[string]any }
			Spec     pod
		}
	}
}

type mount struct{ Name, MountPath, SubPath, SubPathExpr string }

type pod struct {
	HostNetwork                   bool
	ServiceAccountName            string
	ImagePullSecrets              []struct{ Name string }
	DNSPolicy                     string
	TerminationGracePeriodSeconds int
	TopologySpreadConstraints     []struct {
		TopologyKey, WhenUnsatisfiable string
		LabelSelector                  struct{ MatchLabels map[string]any }
	}
	Containers, InitContainers []struct {
		Args []string
		Env  []struct {
			Name, Value string
			ValueFrom   struct {
				SecretKeyRef struct{ Name, Key string }
				FieldRef     struct{ FieldPath string }
			}
		}
		Ports []struct {
			Name, Protocol string
			ContainerPort  int
		}
		LivenessProbe, ReadinessProbe struct {
			HTTPGet struct {
				Host, Path string
				Port       any // a number, or the name of a port
			}
		}
		VolumeMounts    []mount
		SecurityContext struct {
			AllowPrivilegeEscalation bool
			Capabilities             struct{ Add []string }
		}
	}
	Volumes []struct {
		Name   string
		Secret struct {
			SecretName string
		}
	}
}

// decode unmarshals YAML via JSON, which matches field names case-insensitively.
func decode(b []byte, v any) error {
	var tree any
	if err := yaml.Unmarshal(b, &tree); err != nil {
		return err
	}
	j, err := json.Marshal(tree)
	if err != nil {
		return err
	}
	return json.Unmarshal(j, v)
}

// render renders the chart for a new release named paris, after applying change to the default values. It returns the
// objects, or the error that Helm would report.
func render(t *testing.T, change func(values map[string]any), in apis) (map[string]object, error) {
	t.Helper()
	return renderRelease(t, "paris", change, in, nil)
}

// renderRelease is like render. installed holds the objects of a running release, by kind.
func renderRelease(t *testing.T, name string, change func(values map[string]any), in apis, installed map[string]map[string]any) (map[string]object, error) {
	t.Helper()
	text, err := os.ReadFile("helm/maille/values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var values map[string]any
	if err := decode(text, &values); err != nil {
		t.Fatal(err)
	}
	change(values)
	release := map[string]any{"Name": name, "Namespace": "default", "IsInstall": true}
	files, err := filepath.Glob("helm/maille/templates/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no templates: %v", err)
	}
	out := make(map[string]object)
	lookup := template.FuncMap{"lookup": func(_, kind, _, _ string) map[string]any { return installed[kind] }}
	for _, file := range files {
		tmpl, err := template.New(filepath.Base(file)).Funcs(functions).Funcs(lookup).ParseFiles(file)
		if err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		if err := tmpl.Execute(&b, map[string]any{"Values": values, "Release": release, "Files": chartFiles{}, "Capabilities": map[string]any{"APIVersions": in}}); err != nil {
			return nil, err
		}
		for doc := range strings.SplitSeq(b.String(), "\n---\n") {
			var o object
			if err := decode([]byte(doc), &o); err != nil {
				t.Fatalf("%s: %v\n%s", file, err, doc)
			}
			out[o.Kind+" "+o.Metadata.Name] = o
		}
	}
	return out, nil
}

// configOf returns the configuration with which the node paris-1 starts.
func configOf(t *testing.T, objects map[string]object) config.Config {
	t.Helper()
	cfg, err := config.Parse("node.yaml", []byte(objects["Secret paris-config"].StringData["node.yaml"]))
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]string{
		"metadata.name": "paris-1", "status.hostIP": "192.0.2.10", "spec.nodeName": "host-1",
		"keys": "{APIq8mD2: " + strings.Repeat("s", 32) + "}", "gossip_keys": "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
	}
	var environ, expand []string
	for _, e := range objects["StatefulSet paris"].Spec.Template.Spec.Containers[0].Env {
		value := e.Value + known[e.ValueFrom.FieldRef.FieldPath+e.ValueFrom.SecretKeyRef.Key]
		value = strings.NewReplacer(expand...).Replace(value) // Kubernetes expands references to earlier variables
		expand = append(expand, "$("+e.Name+")", value)
		environ = append(environ, e.Name+"="+value)
	}
	if err := errors.Join(cfg.SetEnv(environ), cfg.Check()); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// mounted returns the paths that are mounted from secrets.
func mounted(p pod) (paths []string) {
	for _, v := range p.Volumes {
		for _, m := range p.Containers[0].VolumeMounts {
			if m.Name != v.Name {
				continue
			}
			if v.Secret.SecretName != "" {
				paths = append(paths, m.MountPath)
			}
		}
	}
	return paths
}

// The chart's nodes get a valid configuration, can discover each other, and each have their own certificate. The probes
// use the right ports, and the termination grace period leaves time for a drain.
func TestChart(t *testing.T) {
	objects, err := render(t, func(map[string]any) {}, nil)
	if err != nil {
		t.Fatal(err)
	}
	set := objects["StatefulSet paris"].Spec
	p := set.Template.Spec
	if len(p.Containers) != 1 || set.Replicas != 3 || !p.HostNetwork || p.DNSPolicy != "ClusterFirstWithHostNet" || set.PodManagementPolicy != "Parallel" {
		t.Fatalf("%+v", set)
	}
	c := p.Containers[0]

	cfg := configOf(t, objects)
	if cfg.Name != "paris-1" || cfg.Advertise != "192.0.2.10" {
		t.Errorf("name %s, advertise %s", cfg.Name, cfg.Advertise)
	}

	nodes := objects["Service paris-nodes"].Spec
	if !slices.Equal(cfg.Seeds, []string{fmt.Sprintf("%s:%d", set.ServiceName, cfg.Ports.Gossip)}) ||
		set.ServiceName != "paris-nodes" || nodes.ClusterIP != "None" || !nodes.PublishNotReadyAddresses {
		t.Errorf("seeds %s, service %s %+v", cfg.Seeds, set.ServiceName, nodes)
	}

	certs := mounted(p)
	for _, name := range []string{"ca.crt", "node.crt", "node.key"} {
		if want := cfg.CertsDir + "/" + name; !slices.Contains(certs, want) {
			t.Errorf("no %s in %s", want, certs)
		}
	}

	if required := int(cfg.DrainS) + 30; p.TerminationGracePeriodSeconds < required {
		t.Errorf("killed after %d s, and needs %d", p.TerminationGracePeriodSeconds, required)
	}
	if live := c.LivenessProbe.HTTPGet; fmt.Sprintf("%s:%v", live.Host, live.Port) != cfg.Admin || live.Path != "/livez" {
		t.Errorf("liveness: %+v", live)
	}
	if ready := c.ReadinessProbe.HTTPGet; ready.Host != "" || ready.Port != "signal" || ready.Path != "/readyz" {
		t.Errorf("readiness: %+v", ready)
	}
	open := make(map[string]int)
	for _, port := range c.Ports {
		open[port.Name+" "+port.Protocol] = port.ContainerPort
	}
	want := config.Default().Ports
	for name, port := range map[string]int{
		"signal ": want.Signal, "ice-tcp ": want.MediaTCP, "media-udp UDP": want.MediaUDP, "link UDP": want.Link,
		"cluster ": want.Cluster, "gossip ": want.Gossip, "gossip-udp UDP": want.Gossip,
	} {
		if open[name] != port {
			t.Errorf("port %s is %d, not %d", name, open[name], port)
		}
	}

	labels := fmt.Sprint(set.Template.Metadata.Labels)
	budget := objects["PodDisruptionBudget paris"].Spec
	for what, selector := range map[string]any{
		"set": set.Selector["matchLabels"], "budget": budget.Selector["matchLabels"],
		"service": objects["Service paris"].Spec.Selector, "nodes": nodes.Selector,
	} {
		if fmt.Sprint(selector) != labels {
			t.Errorf("%s selects %v, not %s", what, selector, labels)
		}
	}
	if budget.MaxUnavailable != 1 {
		t.Errorf("%d nodes may be missing", budget.MaxUnavailable)
	}
}

// A TURN server on port 443 gets a certificate, a per-node host name, and the capability to bind that port.
func TestChartWithTURN(t *testing.T) {
	turn := func(values map[string]any) {
		values["config"].(map[string]any)["turn"] = map[string]any{"tls_port": 443}
	}
	if _, err := render(t, turn, nil); err == nil || !strings.Contains(err.Error(), "--set 'turnDomain=") {
		t.Error("without a name:", err)
	}
	objects, err := render(t, func(values map[string]any) {
		turn(values)
		values["turnDomain"] = "$(HOST_NAME).nodes.example.org"
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := configOf(t, objects).TURN
	p := objects["StatefulSet paris"].Spec.Template.Spec
	files := mounted(p)
	if got.Domain != "host-1.nodes.example.org" || !slices.Contains(files, filepath.Dir(got.Cert)) || !slices.Contains(files, filepath.Dir(got.Key)) {
		t.Errorf("%+v, with %s", got, files)
	}
	if s := p.Containers[0].SecurityContext; !s.AllowPrivilegeEscalation || !slices.Equal(s.Capabilities.Add, []string{"NET_BIND_SERVICE"}) {
		t.Errorf("the node may not open port 443: %+v", s)
	}
}

// If a load balancer terminates TLS, there is no certificate secret, and a pod that mounted one would never start.
func TestChartWithExternalTURNTLS(t *testing.T) {
	objects := mustRender(t, "paris", "{turnDomain: $(HOST_NAME).example.org, config: {turn: {tls_port: 5349, external_tls: true}}}")
	got, files := configOf(t, objects).TURN, mounted(objects["StatefulSet paris"].Spec.Template.Spec)
	if got.Domain != "host-1.example.org" || got.Cert != "" || slices.Contains(files, "/etc/maille/turn") {
		t.Errorf("%+v, with %s", got, files)
	}
}

// MetalLB also uses the default gossip port, so a new release in the same cluster must choose another one.
func TestChartWithMetalLB(t *testing.T) {
	in := apis{"metallb.io/v1beta1"}
	if _, err := render(t, func(map[string]any) {}, in); err == nil || !strings.Contains(err.Error(), "--set config.ports.gossip=7947") {
		t.Error(err)
	}
	objects, err := render(t, func(values map[string]any) {
		values["config"].(map[string]any)["ports"].(map[string]any)["gossip"] = 7947
	}, in)
	if err != nil {
		t.Fatal(err)
	}
	if cfg := configOf(t, objects); cfg.Ports.Gossip != 7947 || !slices.Equal(cfg.Seeds, []string{"paris-nodes:7947"}) {
		t.Errorf("port %d, seeds %s", cfg.Ports.Gossip, cfg.Seeds)
	}
	if s := objects["Service paris-nodes"].Spec.Ports[0]; s.Port != 7947 {
		t.Errorf("%+v", s)
	}
}

// override merges values in YAML into the defaults, as helm --values does.
func override(t *testing.T, text string) func(map[string]any) {
	var merge func(to, from map[string]any)
	merge = func(to, from map[string]any) {
		for key, value := range from {
			if section, ok := to[key].(map[string]any); ok {
				merge(section, value.(map[string]any))
			} else {
				to[key] = value
			}
		}
	}
	var given map[string]any
	if err := decode([]byte(text), &given); err != nil {
		t.Fatal(err)
	}
	return func(values map[string]any) { merge(values, given) }
}

func mustRender(t *testing.T, release, values string) map[string]object {
	t.Helper()
	objects, err := renderRelease(t, release, override(t, values), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return objects
}

// Scaling restarts no pod, and no pod sees another's key.
func TestChartScales(t *testing.T) {
	three, nine := mustRender(t, "paris", "replicas: 3")["StatefulSet paris"].Spec, mustRender(t, "paris", "replicas: 9")["StatefulSet paris"].Spec
	if !reflect.DeepEqual(three.Template, nine.Template) {
		t.Error("replicas changes the pod template")
	}
	for _, m := range three.Template.Spec.Containers[0].VolumeMounts {
		if m.Name == "certs" && m.SubPath != "ca.crt" && !strings.HasPrefix(m.SubPathExpr, "$(MAILLE_NAME).") {
			t.Errorf("%+v contains the keys of other pods", m)
		}
	}
	if _, err := render(t, override(t, "autoscaling: {enabled: true}"), nil); err == nil || !strings.Contains(err.Error(), "credentialSecret") {
		t.Error("autoscaling without a credential:", err)
	}
}

// Without MAILLE_REGION, a node takes its region from its configuration, its certificate or its credential.
func TestChartDefaultRegion(t *testing.T) {
	const joins = "config: {bootstrap_expect: 0}"
	running := func(env string) string {
		return "StatefulSet: {spec: {template: {spec: {containers: [{env: [" + env + "]}]}}}}\n"
	}
	for name, c := range map[string]struct{ values, installed, want string }{
		"first region":        {"replicas: 3", "{}", "paris"},
		"second region":       {joins, "{}", ""},
		"with seeds":          {"seeds: ['192.0.2.10:7946']", "{}", ""},
		"configured":          {"config: {region: brest}", "{}", ""},
		"credential":          {"credentialSecret: credential", "{}", ""},
		"upgraded from 0.1.0": {joins, running("") + "ConfigMap: {data: {}}", "paris"},
		"upgraded again":      {joins, running("{name: MAILLE_REGION, value: paris}"), "paris"},
		"seeds removed":       {"replicas: 3", running("{name: HOST_IP}"), ""},
	} {
		var installed map[string]map[string]any
		if err := decode([]byte(c.installed), &installed); err != nil {
			t.Fatal(err)
		}
		objects, err := renderRelease(t, "lyon", override(t, c.values), nil, installed)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, e := range objects["StatefulSet lyon"].Spec.Template.Spec.Containers[0].Env {
			if e.Name == "MAILLE_REGION" {
				got = e.Value
			}
		}
		if got != c.want {
			t.Errorf("%s: MAILLE_REGION is %q, want %q", name, got, c.want)
		}
	}
}

func TestChartWithEveryOption(t *testing.T) {
	values, err := os.ReadFile("testdata/all-values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	objects := mustRender(t, "paris", string(values)+"  region: paris\n") // a node takes it from the credential
	for _, kind := range []string{"HorizontalPodAutoscaler", "PodMonitor", "ServiceAccount", "Ingress"} {
		if _, ok := objects[kind+" paris"]; !ok {
			t.Errorf("no %s", kind)
		}
	}
	set, cfg := objects["StatefulSet paris"].Spec, configOf(t, objects)
	p := set.Template.Spec
	if set.Replicas != 0 || p.ServiceAccountName != "paris" || len(p.ImagePullSecrets) != 1 || !slices.Contains(mounted(p), cfg.CertsDir) {
		t.Errorf("%+v", set)
	}
	if _, public := objects["ConfigMap paris"]; public || cfg.Record.S3.Secret == "" || cfg.LogLevel != "warn" || cfg.Metrics != "[192.0.2.10]:6790" {
		t.Errorf("in a ConfigMap: %v; configuration:\n%s", public, cfg.Text())
	}
	declared, opened := []string{}, []string{"6790 false"}
	for _, port := range p.Containers[0].Ports {
		declared = append(declared, fmt.Sprint(port.ContainerPort, port.Protocol == "UDP"))
	}
	for _, l := range cfg.Listeners() {
		opened = append(opened, fmt.Sprint(l.Port, l.Network == "udp"))
	}
	slices.Sort(declared)
	if slices.Sort(opened); !slices.Equal(declared, opened) {
		t.Errorf("the pod declares %q, and the node opens %q", declared, opened)
	}
	if s := p.Containers[0].SecurityContext; !slices.Contains(s.Capabilities.Add, "NET_BIND_SERVICE") {
		t.Errorf("HTTPS may not open port 443: %+v", s)
	}
}

func TestChartClosesThePlainPort(t *testing.T) {
	objects, err := render(t, override(t, "{service: {httpsOnly: true}, config: {https: {domain: meet.example.org}}}"), nil)
	if ports := objects["Service paris"].Spec.Ports; err != nil || len(ports) != 1 || ports[0].Name != "https" {
		t.Errorf("ports %v, error %v", ports, err)
	}
	if _, err := render(t, override(t, "service: {httpsOnly: true}"), nil); err == nil || !strings.Contains(err.Error(), "requires config.https") {
		t.Error("without HTTPS:", err)
	}
}

// The default must not keep a pod from starting, as in a cluster with one zone, or while a zone is down.
func TestChartSpreadsOverZones(t *testing.T) {
	for values, want := range map[string]string{
		"replicas: 3": "topology.kubernetes.io/zone ScheduleAnyway",
		"zones: {spread: required, label: example.org/dc}": "example.org/dc DoNotSchedule",
		"zones: {spread: none}":                            "",
	} {
		pods, got := mustRender(t, "paris", values)["StatefulSet paris"].Spec.Template, ""
		for _, c := range pods.Spec.TopologySpreadConstraints {
			if got += c.TopologyKey + " " + c.WhenUnsatisfiable; !reflect.DeepEqual(c.LabelSelector.MatchLabels, pods.Metadata.Labels) {
				t.Errorf("%s: the constraint counts the pods %v", values, c.LabelSelector)
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
}

func TestChartShipsTheAlertRules(t *testing.T) {
	var want struct{ Groups any }
	if err := decode([]byte(read(t, "alerts.yaml")), &want); err != nil {
		t.Fatal(err)
	}
	got := mustRender(t, "paris", "{prometheusRule: {enabled: true}, podMonitor: {labels: {release: prometheus}}}")["PrometheusRule paris"]
	if want.Groups == nil || !reflect.DeepEqual(got.Spec.Groups, want.Groups) || got.Metadata.Labels["release"] != "prometheus" {
		t.Errorf("got %+v", got)
	}
}

func TestChartGivesTheAdapterTheAutoscalersMetric(t *testing.T) {
	objects := mustRender(t, "paris", "{credentialSecret: c, autoscaling: {enabled: true, adapterNamespace: monitoring}}")
	metric, rule := objects["HorizontalPodAutoscaler paris"].Spec.Metrics[0].Pods.Metric.Name, objects["ConfigMap paris-adapter"]
	var adapter struct {
		Rules []struct{ SeriesQuery string }
	}
	err := decode([]byte(rule.Data["config.yaml"]), &adapter)
	if err != nil || len(adapter.Rules) != 1 || !strings.HasPrefix(adapter.Rules[0].SeriesQuery, metric+"{") || rule.Metadata.Namespace != "monitoring" {
		t.Errorf("the autoscaler reads %s, and the adapter has %+v: %v", metric, rule, err)
	}
}
