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
  standard:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ./test/all

  full:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        part: [units, suites, race-server, race-units, race-nodes, race-commands, race-suites, failovers, group, soak,
          compressed, backup, s3, monitoring, systems, packages, kubernetes, fuzz]
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install micromamba, with which the tests fetch Redis 8.8.0 and Kubernetes
        uses: mamba-org/setup-micromamba@v2
        with:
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
      - name: Let the container's cgroup have children with controllers, for the kubelet
        if: matrix.part == 'kubernetes'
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
