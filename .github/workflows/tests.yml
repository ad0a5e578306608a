name: tests

on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# The tests compare with the programs of Debian 12, so all jobs run in a container of it. --privileged lets them mount
# file systems and start containers; --init reaps the servers that they daemonize.
jobs:
  # The gate for each change, and the standard run once a day.
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 60 || 150 }}
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # test/upgrade builds the previous release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install micromamba, with which the tests fetch Redis 8.8.0 and Helm
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-version: 2.9.0-0
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      # A cache entry cannot be updated. A new one for each commit would soon evict the fuzz corpus, so only the first
      # successful run of a day saves one.
      - name: Describe Go's caches
        id: go
        run: |
          {
            echo "build=$(go env GOCACHE)"
            echo "modules=$(go env GOMODCACHE)"
            echo "version=$(go env GOVERSION)"
            echo "day=$(date -u +%F)"
          } >>"$GITHUB_OUTPUT"
      - name: Keep the caches of Go and golangci-lint
        uses: actions/cache@v4
        with:
          path: |
            ${{ steps.go.outputs.build }}
            ${{ steps.go.outputs.modules }}
            ~/.cache/golangci-lint
          key: ${{ steps.go.outputs.version }}-${{ steps.go.outputs.day }}
          restore-keys: ${{ steps.go.outputs.version }}-
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: ./test/all

  # This job also runs every night, because vulnerabilities are found in code that has not changed.
  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    container:
      image: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: ./test/lint vulnerabilities

  full:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        part: [units, suites, race, failovers, moves, sites, group, soak, real-life, compressed, backup, s3,
          monitoring, runbooks, cgroup, systems, packages, containers, kubernetes, fuzz]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # test/upgrade builds the previous release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install micromamba, with which the tests fetch Redis 8.8.0, Docker Compose and Kubernetes
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-version: 2.9.0-0
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      # A cache entry cannot be updated, so each run saves a new one and restores the latest.
      - name: Keep the fuzz corpus from night to night
        if: matrix.part == 'fuzz'
        uses: actions/cache@v4
        with:
          path: ~/.cache/go-build/fuzz
          key: fuzz-corpus-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: fuzz-corpus-
      - name: Let the container's cgroup have children with controllers, for the containers of the tests
        if: matrix.part == 'containers' || matrix.part == 'kubernetes' || matrix.part == 'cgroup'
        working-directory: /sys/fs/cgroup
        run: |
          mkdir job
          xargs -n1 <cgroup.procs >job/cgroup.procs || true
          sed -E 's/\w+/+&/g' cgroup.controllers >cgroup.subtree_control
      - run: ./test/full ${{ matrix.part }}
      - name: Keep the inputs that made a fuzz target fail
        if: failure() && matrix.part == 'fuzz'
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz/"
