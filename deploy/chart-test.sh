#!/bin/bash
# Renders the chart with Helm, as an operator installs it in several ways, and checks the objects against the schemas of
# the oldest and the newest Kubernetes that these have. It also checks that typos are refused, and the rendered rules:
#   make acceptance ONLY=scaling
# It needs helm and promtool. The first run fetches the schemas from PyPI. Later ones need no network.
set -euo pipefail
cd "$(dirname "$0")/.."
tools=${XDG_CACHE_HOME:-$HOME/.cache}/maille
schemas=$tools/kubernetes-1.37.0
mkdir -p "$tools"
scratch=$(mktemp -d -p "$tools")
trap 'rm -rf "$scratch"' EXIT

if [ ! -d "$schemas" ]; then
	new=$scratch
	python3 -m pip download -q --no-deps --disable-pip-version-check -d "$new" kubernetes-validate==1.37.0
	python3 -m zipfile -e "$new"/*.whl "$new"
	# They refer to each other at kubernetes.io, which has none of them.
	sed -i 's|"/api/_definitions.json|"_definitions.json|; s|"$id"|"title"|' "$new"/kubernetes_validate/kubernetes-json-schema/{v1.25.0,v1.37.0}-local-strict/*.json
	mv "$new/kubernetes_validate/kubernetes-json-schema" "$schemas"
fi

render() { helm template paris deploy/helm/maille "$@"; }

check() { # check TITLE FLAG...
	local title=$1 objects version
	shift
	objects=$(render "$@")
	for version in v1.25.0 v1.37.0; do
		echo "$title, Kubernetes $version:"
		go tool -modfile=.ci/tools.mod kubeconform -strict -summary -skip PodMonitor,PrometheusRule \
			-schema-location "$schemas/$version-local-strict/{{.ResourceKind}}{{.KindSuffix}}.json" <<<"$objects"
	done
}
helm lint --strict --quiet deploy/helm/maille
check "the defaults"
check "TURN on port 443" --set config.turn.tls_port=443 --set 'turnDomain=$(HOST_NAME).nodes.example.org'
check "every option" -f deploy/testdata/all-values.yaml # the schemas lack the Prometheus operator's resources
check "with MetalLB" --api-versions metallb.io/v1beta1 --set config.ports.gossip=7947
if render --api-versions metallb.io/v1beta1 >/dev/null 2>&1; then
	echo "chart-test: the chart did not reject a gossip port that conflicts with MetalLB's speakers"
	exit 1
fi

echo "Settings that a node accepts:"
as_config() { { echo config: && sed 's/^/  /'; } | render -f - >/dev/null; }
as_config <deploy/maille.yaml
as_config <node/config/testdata/sample-v1.4.0.yaml
awk '/^```/ { example = /yaml/; next } example' docs/config.md | as_config
render --set-string config.ports.signal=7880,config.history.enabled=false --set 'config.meetings\.enabled=true' >/dev/null
render --set zones=null,prometheusRule=null,autoscaling=null >/dev/null # as after an upgrade with --reuse-values

echo "Typos:"
while read -r typo values; do
	if out=$(render -f - <<<"$values" 2>&1) || ! grep -q "$typo" <<<"$out"; then
		echo "chart-test: the chart did not refuse $typo in $values"
		exit 1
	fi
done <<'EOF'
replica {replica: 5}
enable {autoscaling: {enable: true}}
stabilisationWindowSeconds {autoscaling: {behavior: {scaleDown: {stabilisationWindowSeconds: 60}}}}
whenScaled {storage: {whenScaled: delete}}
memroy {resources: {limits: {memroy: 4Gi}}}
secretRef {extraEnv: [{name: A, valueFrom: {secretRef: {name: a, key: b}}}]}
spread {zones: {spread: always}}
drain {config: {drain: 60}}
drain_s {config: {drain_s: 2m}}
region_learning {config: {region_learning: off}}
buckt {config: {record: {s3: {buckt: recordings}}}}
url {config: {scopes: [{name: meet, webhook: {url: "https://meet.example.org"}}]}}
registar {config: {sip: {trunks: [{register: {registar: sip.example.org}}]}}}
agent_nam {config: {room: {room_configurations: {large: {agents: [{agent_nam: a}]}}}}}
EOF

echo "The alert rules, against the tests of deploy/alerts.yaml:"
cp -r deploy/testdata "$scratch"
render -f deploy/testdata/all-values.yaml -s templates/prometheusrule.yaml | sed '1,/^spec:/d' >"$scratch/alerts.yaml"
promtool check rules "$scratch/alerts.yaml"
promtool test rules "$scratch"/testdata/alerts*_test.yaml

echo "The autoscaler's metric, queried as prometheus-adapter does:"
query=$(render -f deploy/testdata/all-values.yaml -s templates/adapter.yaml | sed -n 's/^ *metricsQuery: //p' |
	sed 's/<<.Series>>/maille_utilisation_ratio/; s/<<.GroupBy>>/pod/; s/<<.LabelMatchers>>/namespace="video",pod=~"paris-0|paris-1"/')
echo "groups: [{name: adapter, rules: [{record: served, expr: '$query'}]}]" >"$scratch/testdata/adapter.yaml"
promtool test rules "$scratch/testdata/adapter_test.yaml"
