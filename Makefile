# The verbs of this repository. `make lint lint-js test e2e` is what CI runs (.ci/run).
SHELL := /bin/bash
.DELETE_ON_ERROR:
.PHONY: all build profile package test race steady explore e2e picture store-test bench-link bench-forward bench-peer bench-weak bench-browser bench-joins bench-placement bench-smoke bench-results chaos upgrade-test install-test chart-test lint lint-js generate generated clean

# Linters live in their own module file, so that they never raise a version in go.mod.
TOOL := go tool -modfile=.ci/tools.mod

# Builds for servers are guided by a profile. As default.pgo it would have go run and go test compile everything twice.
PROFILE := cmd/maille/node.pgo

all: build

build: ## bin/maille
	go build -trimpath -pgo=$(PROFILE) -o bin/maille ./cmd/maille

profile: build ## renews the profile that guides the builds, in 2 minutes; commit it before a release
	bench/profile.sh $(PROFILE)

ARCHES ?= amd64 arm64
package: ## a static tarball and a Debian package for each of ARCHES, in bin; VERSION=v1.2.3 names another version
	@for arch in $(ARCHES); do \
		CGO_ENABLED=0 GOOS=linux GOARCH=$$arch go build -trimpath -pgo=$(PROFILE) -buildvcs=true -ldflags=-s -o bin/maille-$$arch ./cmd/maille && \
		go run ./deploy/pack -binary bin/maille-$$arch -arch $$arch -out bin -version "$${VERSION:-$$(go version -m bin/maille-$$arch | \
			awk '$$1 == "mod" { print $$3 }')}" || exit 1; \
	done

test: ## every Go test, no browser
	go test ./...

race: ## the same under the race detector
	go test -race ./...

steady: ## each Go test 500 times, or for 4 s, to find those that fail now and then; ARGS='--seconds 60 ./node/room' for more of fewer
	.ci/steady.py $(ARGS)

AWAY ?= 0
store-test: ## recordings on a real S3 server that is killed while they are uploaded, for AWAY=10m; WEED=/path/to/weed is SeaweedFS
	go test -count=1 -v -timeout 1h -run '^TestRealStore' ./node/egress -away $(AWAY)

CASES ?= 10000
explore: ## property tests on CASES new cases each; a failure prints the seed that repeats it
	RAPID_SEED=0 RAPID_CHECKS=$(CASES) go test -count=1 -run "^($$(git grep -h -e '^func Test' -e 'rapid\.Check(' -- '*_test.go' | \
		awk '/^func/ { sub(/\(.*/, ""); name = $$2; next } { print name }' | sort -u | paste -sd '|'))$$" \
		$$(git grep -l 'rapid\.Check(' -- '*_test.go' | xargs -n1 dirname | sort -u | sed 's|^|./|')

NODE_MODULES := bench/e2e/node_modules/.package-lock.json
$(NODE_MODULES): bench/e2e/package-lock.json
	cd bench/e2e && npm ci --no-audit --no-fund --loglevel=error

e2e: build $(NODE_MODULES) ## real Chromium and Firefox, the unmodified livekit-client, three nodes; root adds a narrow path
	@if python3 -c 'import ensurepip, sys; assert sys.version_info >= (3, 11)' 2>/dev/null; then $(MAKE) --no-print-directory $(VENV)/ready; \
		else echo 'no Python 3.11 with ensurepip (Debian: python3-venv), so the SDKs for Python are not tested'; fi
	node bench/e2e/run.mjs --maille bin/maille --out bench/out/e2e

picture: build $(NODE_MODULES) ## docs/meeting.jpg, the picture of the README, from Chromium and three nodes
	node bench/e2e/picture.mjs --maille bin/maille --out docs/meeting.jpg

VENV := bench/e2e/venv
$(VENV)/ready: bench/e2e/sdk/requirements.txt
	rm -rf $(VENV)
	python3 -m venv $(VENV)
	$(VENV)/bin/pip install -q $$(grep '^uv==' $<)
	$(VENV)/bin/uv pip install -q --no-deps --python $(VENV)/bin/python -r $<
	touch $@

bench-link: ## what arrives in time over a link, UDP and one QUIC connection on paths with loss, and the processor time of a relayed packet
	go test -count=1 -v -run '^TestDeliveryUnderLoss$$' -bench '^(BenchmarkRelayed|BenchmarkDirect)$$' ./relay/link

bench-forward: ## forwarding a packet to subscribers in one process: time, allocations and, if the machine counts them, instructions
	go test -run '^$$' -bench Forward -count 3 ./node/rtc

bench-peer: build ## packets to clients per second of processor time, beside PEER=/path/to/livekit-server and the kernel alone; ARGS='5:0:20 --rounds 1' for one meeting
	PEER='$(PEER)' bench/peer.sh $(ARGS)
	go test -run '^$$' -bench Kernel -count 5 ./relay/udp

bench-weak: build $(NODE_MODULES) ## stalls and recovery in Chromium on congested and lossy links, in 5 minutes; ARGS='--livekit /path/to/livekit-server' or '--url ws://HOST --key KEY --secret SECRET' for another server
	node bench/e2e/weak/run.mjs --maille bin/maille $(ARGS)

bench-browser: build $(NODE_MODULES) ## Chromium joins 150 participants in three regions through a 1 Mbit/s uplink, in 2 minutes; root; ARGS=--publish adds its own camera and microphone
	node bench/e2e/large/run.mjs --maille bin/maille $(ARGS)

bench-joins: build ## the processor time of a join, while a room fills with 1,000 people
	bench/joins.sh

bench-placement: ## placement against the nearest node, the first joiner's and any, on a working day of 200,000 people
	go test -count=1 -v -run '^TestPlacementIsBetterThanSimpleOnes$$' ./placement/policy -people 200000

bench-smoke: build ## two scenarios with 30 people each, in under 2 minutes; skipped where no network of regions can be made
	@for scenario in lossy-wan kill-node; do \
		bin/maille bench run $$scenario --ramp 5s --duration 20s --slo '$(SMOKE)' --out bench/out/smoke/$$scenario; code=$$?; \
		case $$code in \
			0) ;; \
			4) echo "$$scenario: everybody was there, and the figures mean little, because this machine is busy" ;; \
			3) echo "bench-smoke: skipped"; exit 0 ;; \
			*) exit $$code ;; \
		esac; \
	done
# What holds on a busy machine as well. The scenarios have goals for an idle one.
SMOKE := joined>=100%,join.p95<15s,gap.p50<15s,loss<20%

RESULTS := visio-150 meeting-30 meeting-150 kill-node lossy-wan lose-quorum drain flash-crowd scale-out webinar-1000 hour-start speaker-1000 regions-10
bench-results: build ## the table of bench/RESULTS.md, in about 15 minutes on a machine without other work; RESULTS=drain for some
	@for scenario in $(RESULTS); do bin/maille bench run $$scenario --fit --out bench/out/results/$$scenario; done; \
		bin/maille bench table $(RESULTS:%=bench/out/results/%)

CHAOS := chaos-kill chaos-quorum chaos-leader chaos-freeze chaos-disks chaos-cut drain restart restart-spare
chaos: build ## kill, stop, cut and fill what a meeting runs on, for 8 minutes; CHAOS=chaos-kill for one; prints what people missed
	@for scenario in $(CHAOS); do bin/maille bench run $$scenario --out bench/out/chaos/$$scenario; done; \
		bin/maille bench table --faults $(CHAOS:%=bench/out/chaos/%)

upgrade-test: ## a mesh with a meeting on it from the released version to this one and back, node by node, in 4 minutes
	@deploy/upgrade-test.sh

install-test: ## the Debian package on three machines with systemd, as messages and manual say, and an upgrade, in 3 minutes
	@deploy/install-test.sh

chart-test: ## the chart as Helm renders it, against the schemas of Kubernetes
	@deploy/chart-test.sh

lint: ## formatting, vet, staticcheck, generated code up to date
	@out=$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go')); \
		if [ -n "$$out" ]; then printf 'gofmt -w these:\n%s\n' "$$out"; exit 1; fi
	@out=$$($(TOOL) gofumpt -l $$(git ls-files -co --exclude-standard '*.go' ':!:*.pb.go')) || exit 1; \
		if [ -n "$$out" ]; then printf 'gofumpt -w these:\n%s\n' "$$out"; exit 1; fi
	go vet ./...
	$(TOOL) staticcheck ./...

lint-js: $(NODE_MODULES) ## ESLint on every JavaScript file that bench/e2e/eslint.config.mjs does not exempt
	bench/e2e/node_modules/.bin/eslint --config bench/e2e/eslint.config.mjs --max-warnings 0 .

generate: ## every .pb.go from its .proto (needs protoc)
	sh proto/generate.sh

generated: generate ## fails when a .pb.go is not what its .proto says
	@git diff --exit-code --stat -- proto || { echo 'generated code is stale: run make generate and commit'; exit 1; }
	@out=$$(git ls-files --others --exclude-standard -- proto); \
		if [ -n "$$out" ]; then printf 'generated but not committed:\n%s\n' "$$out"; exit 1; fi

clean:
	rm -rf bin bench/out bench/e2e/node_modules $(VENV)
