# Runs one command on Debian, for the jobs of ci.yml.
name: Check

on:
  workflow_call:
    inputs:
      name:
        type: string
        required: true
      command:
        type: string
        required: true
      packages:
        description: Debian packages that the command does not install itself
        type: string

permissions:
  contents: read

jobs:
  check:
    name: ${{ inputs.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size 10g --tmpfs /tmp:exec # the tests create network namespaces and overlay mounts
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade and install tests build the last release
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        if: inputs.name == 'gate'
        with:
          key: gate-${{ hashFiles('go.sum', '.ci/tools.sum') }}
          path: |
            /go/pkg/mod
            ~/.cache/go-build
            ~/.cache/staticcheck
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          git config --global --add safe.directory "$GITHUB_WORKSPACE/.git"
          apt-get update -q
          DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends ${{ inputs.packages }}
      - run: ${{ inputs.command }}
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: ${{ inputs.name }}
          path: |
            bench/out
            **/testdata/fuzz
