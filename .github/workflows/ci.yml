name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  gate:
    if: github.event_name != 'schedule'
    uses: ./.github/workflows/check.yml
    with:
      name: gate
      command: .ci/run

  groups:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(.ci/acceptance --list | jq -Rnc '[inputs | split(" ")[0]]')" >>"$GITHUB_OUTPUT"

  acceptance:
    needs: groups
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.groups.outputs.names) }}
    uses: ./.github/workflows/check.yml
    with:
      name: ${{ matrix.group }}
      command: make acceptance ONLY=${{ matrix.group }}

  nightly:
    if: github.event.schedule == '17 1 * * *' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - target: bench-results
          - target: bench-headlines
            packages: chromium ffmpeg iproute2
          - target: chaos
          - target: bench-link
          - target: bench-placement
          - target: bench-nearest
            packages: chromium firefox-esr iproute2 nftables conntrack
    uses: ./.github/workflows/check.yml
    with:
      name: ${{ matrix.target }}
      command: taskset -c 0,1 make ${{ matrix.target }} # the published figures are for 2 cores
      packages: ${{ matrix.packages }}

  weekly:
    if: github.event.schedule == '17 2 * * 0' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - target: fuzz
          - target: explore
          - target: robustness
          - target: closed-meetings
          - target: untidy-networks
          - target: exhaustive
            packages: ffmpeg
          - target: soak
            packages: chromium firefox-esr pulseaudio ffmpeg iproute2 nftables conntrack
          - target: vulnerabilities
          - target: release-test
            packages: rpm cpio jq unzip python3-venv gpg gpg-agent gpgv
    uses: ./.github/workflows/check.yml
    with:
      name: ${{ matrix.target }}
      command: make ${{ matrix.target }}
      packages: ${{ matrix.packages }}
