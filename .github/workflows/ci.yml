name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: golang:1.26-bookworm # .ci/run installs Debian's packages
      options: --privileged --init --shm-size 10g # the tests create network namespaces
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -q
          apt-get install -qy --no-install-recommends python3-pip
      - run: .ci/run
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: test
          path: bench/out

  weekly:
    name: make ${{ matrix.target }}
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - target: fuzz
          - target: robustness
          - target: soak
            packages: chromium firefox-esr pulseaudio ffmpeg iproute2 nftables conntrack
          - target: vulnerabilities
          - target: release-test
            packages: rpm cpio jq unzip python3-venv
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 10g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          git config --global --add safe.directory "$GITHUB_WORKSPACE/.git"
          apt-get update -q
          DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends ${{ matrix.packages }}
      - run: make ${{ matrix.target }}
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: ${{ matrix.target }}
          path: |
            bench/out
            **/testdata/fuzz
