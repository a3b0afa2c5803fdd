# make help lists the targets that have a ## comment.
SHELL := /bin/bash
.DELETE_ON_ERROR:
.DEFAULT_GOAL := build
.PHONY: $(shell sed -n 's/^\([a-z][a-z0-9-]*\):.*/\1/p' Makefile)

# Linters live in their own module file, so that they cannot force dependency upgrades in go.mod.
TOOL := go tool -modfile=.ci/tools.mod

# Server builds use profile-guided optimisation (PGO). The profile is not named default.pgo, because go run and go test
# would then compile everything twice.
PROFILE := cmd/maille/node.pgo
BUILDFLAGS ?= -trimpath -pgo=$(PROFILE)

NODE_MODULES := bench/e2e/node_modules/.package-lock.json
$(NODE_MODULES): bench/e2e/package-lock.json
	cd bench/e2e && npm ci --no-audit --no-fund --loglevel=error
node-modules: $(NODE_MODULES)

NODE_SDK := bench/e2e/sdk/node
$(NODE_SDK)/node_modules/.package-lock.json: $(NODE_SDK)/package-lock.json
	cd $(NODE_SDK) && npm ci --no-audit --no-fund --loglevel=error
node-sdk: $(NODE_SDK)/node_modules/.package-lock.json

# livekit-agents pins an older SDK, so the newest one needs an environment of its own.
VENVS := bench/e2e/venv bench/e2e/sdk/newest/venv
bench/e2e/venv/ready: bench/e2e/sdk/requirements.txt
bench/e2e/sdk/newest/venv/ready: bench/e2e/sdk/newest/requirements.txt
$(VENVS:=/ready):
	rm -rf $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/pip install -q $$(grep '^uv==' $^)
	$(@D)/bin/uv pip install -q --no-deps --python $(@D)/bin/python -r $^
	touch $@
python-sdks: $(VENVS:=/ready)

help:
	@awk -F ':.*## ' '/^##@/ { printf "\n%s\n", substr($$0, 5) } /^[a-z].*## / { printf "  %-17s%s\n", $$1, $$2 }' Makefile
	@printf '\nAcceptance groups\n'
	@.ci/acceptance --list | sed 's/^ *\([a-z]*\)/  \1    /'

##@ Build and generate

build: ## build bin/maille
	go build -buildvcs=auto $(BUILDFLAGS) -o bin/maille ./cmd/maille

effects: ## download the libraries for background blur and the noise filter, which later builds then contain
	go run ./deploy/release effects

generate: ## regenerate the code for every .proto (requires protoc), and the bundles
	sh proto/generate.sh
	@$(MAKE) --no-print-directory bundles

bundles: ## rebuild the pages' bundles after you edit a script, a style sheet or a text; go test fails while they are stale
	go run -C deploy/bundler .

page-dev: ## serve the pages of a running maille dev from their sources, with source maps; TARGET=http://127.0.0.1:6789 selects the console
	go run -C deploy/bundler . -listen 127.0.0.1:7870 $(TARGET:%=-node %)

docs: ## regenerate the reference pages, deploy/maille.yaml and the chart's schema; go test fails while one of them is stale
	go test ./node/api ./node/config ./node/config/migrate ./node/telemetry/metrics ./cmd/maille -run '^Test(ReferencePage|DeployedSample|ChartSchema|PlanExamples)$$' -write

picture: effects build $(NODE_MODULES) ## regenerate the screenshots of the README and the user guide (requires root)
	node bench/e2e/run.mjs pictures

clean: ## delete what the other targets have built or installed in this directory
	rm -rf bin bench/out bench/e2e/node_modules $(NODE_SDK)/node_modules $(VENVS) .ci/python/venv node/web/effects/libraries/*.gz

##@ Check a change

BASE ?= main
check: ## run the gate and the acceptance groups that your changes since BASE=main need (requires root); ARGS=-n only lists them, with reasons and durations
	@go run ./bench/check -base '$(BASE)' $(ARGS)

lint: ## check formatting and go.mod, and run go vet and staticcheck
	@out=$$($(TOOL) gofumpt -l $$(git ls-files -co --exclude-standard '*.go' ':!:*.pb.go')) || exit 1; \
		if [ -n "$$out" ]; then printf 'run gofumpt -w on these files:\n%s\n' "$$out"; exit 1; fi
	go mod tidy -diff
	go vet ./...
	go vet -C deploy/bundler .
	$(TOOL) staticcheck ./...

lint-js: $(NODE_MODULES) ## run ESLint on every JavaScript file that bench/e2e/eslint.config.mjs does not exempt, and tsc on the page scripts
	bench/e2e/node_modules/.bin/eslint --config bench/e2e/eslint.config.mjs --max-warnings 0 .
	bench/e2e/node_modules/.bin/tsc --project node/web/page

lint-py: ## run ruff on every Python file that .ci/python/exempt.txt does not list, and mypy --strict on those that are not tests
	@.ci/python/lint

test-js: build $(NODE_MODULES) ## run the JavaScript unit tests, and those of the browser test runner
	node --test --test-reporter spec node/*/page/test/*.test.mjs bench/e2e/test/*.test.mjs

# A package is concurrent if it synchronises, or starts goroutines, which the server only does through relay/fault.
PACKAGES = ./...
CONCURRENT = $(shell go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{join .Imports " "}}{{end}}' \
	$(PACKAGES) | awk '/[ \/]sync|maille\/relay\/fault/ { print $$1 }')
race: ## run the quick tests of every concurrent package with the race detector; ARGS='-short=false -timeout 2h' runs all tests
	@GORACE=atexit_sleep_ms=0 go test -race -vet=off -short $(ARGS) $(CONCURRENT)

e2e: build $(NODE_MODULES) ## run the browser cases; ARGS='--group gate' or ARGS='--only hung-node' selects some, and ARGS=NAME a suite of bench/e2e/lib/suite.mjs
	node bench/e2e/run.mjs $(ARGS)

##@ Accept a feature

acceptance: ## run the acceptance groups listed below, which install their tools (requires root); ONLY='phones upgrade' selects groups
	@.ci/acceptance $(ONLY)

bench-timings: build $(NODE_MODULES) ## check the timings of the browser tests against bench/e2e/lib/timings.mjs (11 min, requires root and an idle machine); ARGS='--only drain' selects acts
	node bench/e2e/run.mjs --out bench/out/timings --group timings --timings $(ARGS)

bin/maille-released: deploy/build-released.sh
	sh $< $@

bursts: build bin/maille-released python-sdks $(NODE_MODULES) ## check the guarantees with Chromium and the Python SDK through a rolling upgrade and 43 bursts of faults (20 min, requires root); ARGS='--seed 7 --bursts 1' replays one
	node bench/e2e/run.mjs bursts $(ARGS)

upgrade-test: $(NODE_MODULES) ## do a rolling upgrade from the released version to this one and back during a meeting (8 min)
	@deploy/upgrade-test.sh

cutover-test: build ## switch 200 rooms from PEER=/path/to/livekit-server to three nodes and back, while a node is killed (3 min); ARGS='-seed 7' selects other rooms
	PEER='$(PEER)' bench/switchover.sh $(ARGS)

broken-test: build ## check that maille bench fails on broken deployments, and passes on healthy ones (4 min)
	go test ./bench/broken -count=1 -v -parallel 6 -maille $(CURDIR)/bin/maille $(ARGS)

install-test: $(NODE_MODULES) ## install the Debian package on three systemd machines, following the manual and the program's messages, and upgrade it (5 min)
	@deploy/install-test.sh

drift-test: protocol-test ## find what nodes do not know of the checkouts MEET=DIRECTORY and LIVEKIT='DIRECTORY...' (see "Make a release" in CONTRIBUTING.md)
	@status=0; go run ./bench/drift '$(MEET)' $(LIVEKIT) || status=1; node bench/e2e/protocol/meet.mjs '$(MEET)' && exit $$status

protocol-test: $(NODE_MODULES)
	node bench/e2e/protocol/check.mjs

##@ Search for rare bugs

steady: ## find flaky tests by running each Go test 500 times, or for 4 s; ARGS='--seconds 60 ./node/room' runs fewer tests for longer
	FULL_TESTS=1 .ci/steady.py $(ARGS)

SEEDS ?= 1-2000,5001-5500,10001-10150,20001-20100,30001-30100,40001-40400,45001-46000,50001-50500,60001-61000
robustness: ## simulate meetings under overlapping faults, one for each of SEEDS, and check the guarantees; ARGS='-shrink 0' skips shrinking
	go test ./bench/robustness -count=1 -v -timeout 0 -run '^TestSeeds$$' -seeds $(SEEDS) -out $(CURDIR)/bench/out/robustness $(ARGS)

CLOSED_SEEDS ?= 1-1000
closed-meetings: ## compare who may do and see what in random meetings with a model (70 min); CLOSED_SEEDS=7-7 replays one
	go test -count=1 -timeout 0 -run '^TestClosedMeeting(SignOuts)?$$' ./bench/integration -closed-seeds $(CLOSED_SEEDS)

WAN_SEEDS ?= 1-500
WAN_NODE_SEEDS ?= 1-30
untidy-networks: ## hold a meeting over generated networks, and compare it with their best routes (25 min); WAN_SEEDS=7-7 replays one
	go test -count=1 -timeout 0 -run '^TestUntidyNetworks$$' ./relay/link -wan-seeds $(WAN_SEEDS)
	go test -count=1 -timeout 0 -run '^TestUntidyNetworks$$' ./bench/integration -wan-seeds $(WAN_NODE_SEEDS)

exhaustive: ## run at full size what the group full only samples: every API boundary, more seeds and a long webhook outage
	FULL_TESTS=1 EXHAUSTIVE=1 GOMAXPROCS=2 go test -count=1 -timeout 3h ./bench/integration -meeting-seeds 10 -transcript-seeds 10
	FULL_TESTS=1 GOMAXPROCS=2 go test -count=1 -timeout 1h ./bench/attack ./bench/scale ./mesh/gossip ./relay/link
	FULL_TESTS=1 go test -count=1 -timeout 1h -run '^TestOutageAtScale$$' ./node/webhook -webhook.full

FUZZTIME ?= 1m
fuzz: ## run each fuzz target for FUZZTIME; ARGS='relay node/sip' selects folders
	.ci/fuzz $(FUZZTIME) $(ARGS)

CASES ?= 10000
explore: ## run each property test on CASES new cases; a failure prints the seed that reproduces it
	FULL_TESTS=1 RAPID_SEED=0 RAPID_CHECKS=$(CASES) go test -count=1 -run "^($$(git grep -h -e '^func Test' -e 'rapid\.Check(' -- '*_test.go' | \
		awk '/^func/ { sub(/\(.*/, ""); name = $$2; next } { print name }' | sort -u | paste -sd '|'))$$" \
		$$(git grep -l 'rapid\.Check(' -- '*_test.go' | xargs -n1 dirname | sort -u | sed 's|^|./|')

rollcall: build $(NODE_MODULES) ## check that Chromium and Firefox hear the first word of each turn among 150 participants (7 min, requires root and an idle machine); ARGS='--only firefox-sdk' selects cases
	node bench/e2e/run.mjs rollcall $(ARGS)

soak: build $(NODE_MODULES) ## hold a 60-minute meeting in three regions with Chromium, Firefox and packet loss (requires root and an idle machine); ARGS='--minutes 10' shortens it
	node bench/e2e/run.mjs soak $(ARGS)

##@ Measure (needs an idle machine)

bench-headlines: build $(NODE_MODULES) ## measure the README's capacity, large meeting and packet loss, and fail if a figure is half as good (6 min, requires root); PEER=/path/to/livekit-server adds LiveKit's
	PEER='$(PEER)' bench/headlines.sh

bench-year: build ## simulate a year of the meeting service for 200,000 users, and restart a node with its state (8 min, needs 8 GB of memory)
	bench/year.sh bin/maille

# $(call scenarios,NAMES,DIRECTORY,FLAGS) runs load tests, and sets status if one misses its goals. 4 means met, but tainted.
scenarios = status=0; for name in $(1); do bin/maille bench run $$name $(3) --out $(2)/$$name || [ $$? = 4 ] || status=1; done

PUBLISHED := cameras-150 visio-150 meeting-30 lossy-wan
RESULTS := $(PUBLISHED) crowd-1000 meeting-150 kill-node lose-quorum drain flash-crowd scale-out webinar-1000 hour-start speaker-1000 regions-10
bench-results: build ## run the meeting scenarios, and compare those in bench/RESULTS.md with its figures (23 min); RESULTS=drain selects scenarios
	@rm -rf $(RESULTS:%=bench/out/results/%); $(call scenarios,$(RESULTS),bench/out/results,--fit); \
		bin/maille bench table $(RESULTS:%=bench/out/results/%) && go run ./bench/published $(addprefix bench/out/results/,$(filter $(PUBLISHED),$(RESULTS))) && exit $$status

CHAOS := chaos-kill chaos-quorum chaos-leader chaos-freeze chaos-disks chaos-cut chaos-paths chaos-udp \
	chaos-partial drain restart restart-spare
chaos: build ## kill and freeze nodes, partition the network and fill disks during a meeting, and print the media gaps (8 min); CHAOS=chaos-kill selects scenarios
	@$(call scenarios,$(CHAOS),bench/out/chaos); bin/maille bench table --faults $(CHAOS:%=bench/out/chaos/%) && exit $$status

bench-frontend: build bin/maille-released $(NODE_MODULES) ## compare the built-in page with the released one (5 min, requires root); ARGS='--only first-visit' selects a figure
	node bench/e2e/run.mjs frontend $(ARGS)

bench-waits: build $(NODE_MODULES) ## time recordings, chat files, long lists and the console, on a usual input and on ten times that (12 min, requires root); ARGS='--only console' selects cases
	node bench/e2e/run.mjs waits $(ARGS)

bench-weak: build $(NODE_MODULES) ## measure stalls and recovery in Chromium on congested and lossy links (25 min); ARGS='--livekit /path/to/livekit-server' or '--url ws://HOST --key KEY --secret SECRET' tests another server
	node bench/e2e/run.mjs weak $(ARGS)

bench-quality: build $(NODE_MODULES) ## measure the page's video quality and bits (requires root); ARGS='CLIP...'
	node bench/e2e/run.mjs quality --maille bin/maille $(ARGS)

bench-link: ## count video stalls on a lossy link, compare on-time delivery under packet loss over a maille link, plain UDP and one QUIC connection, and measure the CPU time per relayed packet
	FULL_TESTS=1 go test -count=1 -v -run '^(TestStallTable|TestDeliveryUnderLoss)$$' -bench '^(BenchmarkRelayed)$$' ./relay/link -stall-minutes 10 -all-baselines

bench-capacity: build ## find how many participants a node, PEER=/path/to/livekit-server or PEER=janus carries on BUDGET=50 percent of a core; requires root
	$(if $(filter janus,$(PEER)),go build -o bin/janus-bridge ./bench/janus)
	PEER='$(PEER)' BUDGET='$(BUDGET)' bench/capacity.sh $(ARGS)

bench-peer: build ## compare packets sent to clients per CPU second with PEER=/path/to/livekit-server and with the kernel alone; ARGS='5:0:20 --rounds 1' runs one meeting
	PEER='$(PEER)' bench/peer.sh $(ARGS)
	go test -run '^$$' -bench Kernel -count 5 ./relay/udp

bench-count: build ## count a node's packets, system calls and wake-ups per second, and those of PEER (2 min, requires root and perf); ARGS=cameras-150 selects that scenario
	PEER='$(PEER)' bench/count.sh $(ARGS)

bench-connect: build $(NODE_MODULES) ## compare the time to connect in Chromium at 100 ms RTT with PEER=/path/to/livekit-server (1 min)
	node bench/e2e/run.mjs connect --livekit '$(PEER)'

bench-serial: ## measure the largest share of a 16-shard node's CPU time that one goroutine or one lock carries (2 min)
	go test -v -run '^$$' -bench SerialFraction -benchtime 750x ./node/rtc

SCALE_NODES := 10,100
bench-scale: ## measure the control plane in virtual time with 80 rooms per node: a rush of joins, a node's death, and all rooms ending; SCALE_NODES=10,33 selects the cluster sizes
	FULL_TESTS=1 GOGC=100 GOMAXPROCS=2 go test -count=1 -v -timeout 2h -run '^TestWorkingDay$$' ./bench/scale -day-nodes $(SCALE_NODES) -day-rooms 80

NATIONAL_NODES := 54
bench-national: ## simulate a Monday morning in the 18 regions of France, and the loss of the leader's region; NATIONAL_NODES=18,54 selects the cluster sizes
	FULL_TESTS=1 go test -count=1 -v -timeout 1h -run '^TestMondayMorning$$' ./bench/scale -monday-nodes $(NATIONAL_NODES)

bench-placement: ## compare participant placement with three simple strategies (nearest node, first participant's node, any node) over a working day of 200,000 users
	go test -count=1 -v -run '^TestPlacementIsBetterThanSimpleOnes$$' ./bench/load/sizing -people 200000

bench-plan: ## compare a prediction of maille bench plan with a real run in three regions (3 min)
	FULL_TESTS=1 go test -count=1 -v -run '^TestAgainstARealRun$$' ./bench/load/sizing

bench-nearest: build $(NODE_MODULES) ## check that browsers in six networks get their nearest region behind one URL, also after the delays change (3 min, requires root)
	node bench/e2e/run.mjs nearest

bench-recording: ## measure the CPU time per hour of recording (requires ffmpeg)
	go test -count=1 -v -timeout 1h -run '^TestCost$$' ./node/egress/compose -cost

SPEECH_ENGINE ?= $(HOME)/.cache/maille/test-speech
speech-engine: build ## install the speech engine for tests, in SPEECH_ENGINE
	bin/maille speech install --dir $(SPEECH_ENGINE)

MINUTES_MODEL ?= $(HOME)/.cache/maille/test-minutes
minutes-model: build ## install the minutes model for tests, in MINUTES_MODEL
	bin/maille minutes install --dir $(MINUTES_MODEL)

bench-speech: speech-engine $(NODE_MODULES) ## measure the speech engine's subtitles, transcript and speaker labels (requires root); ARGS='-recordings DIR', see bench/speech/doc.go
	go run ./bench/speech -engine $(SPEECH_ENGINE) $(ARGS)

bench-speech-server: build $(NODE_MODULES) ## measure what maille adds to the errors, latency and load of whisper.cpp (requires root); SPEECH_SERVER=/path/to/script selects another server
	go run ./bench/speech -speech "$${SPEECH_SERVER:-$$(bench/speech/install.sh whisper-tiny)}" $(ARGS)

##@ Release

profile: build ## regenerate the PGO profile (2 min); commit it before a release
	bench/profile.sh $(PROFILE)

ARCHES ?= amd64 arm64
package: ## build a static tarball, a deb and an rpm in bin for each of ARCHES; VERSION=v1.2.3 overrides the version
	@go run ./deploy/release -version '$(VERSION)' -out bin package $(ARCHES:%=linux/%)

release: ## build reproducible archives, packages and SHA256SUMS in bin/release; SIGNING_KEY=FINGERPRINT signs them, and PLATFORMS=linux/amd64 selects platforms
	rm -rf bin/release
	@go run ./deploy/release -version '$(VERSION)' -signing-key '$(SIGNING_KEY)' -out bin/release release $(PLATFORMS)

release-test: ## build the release of HEAD twice, verify its signature, inspect it, and hold a meeting on the package, a clone and an embedded node
	@PLATFORMS='$(PLATFORMS)' deploy/release-test.sh

vulnerabilities: ## report known vulnerabilities in the code that maille calls (requires access to the Go vulnerability database)
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(ARGS) ./cmd/maille
