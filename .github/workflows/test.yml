# Every lane of `.ci/run` on Linux, and the quick tests on two more systems. See docs/platforms.md.
name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      long:
        description: Runs the lanes as `npm run test:long` does.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  lane:
    strategy:
      fail-fast: false
      matrix:
        lane: [quick, simulations, package, postgres, clusters, release]
    runs-on: ubuntu-latest
    # The lanes install Debian's packages, and create network namespaces and mounts.
    container:
      image: node:26-bookworm
      options: --privileged
    timeout-minutes: ${{ inputs.long && 360 || 60 }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - if: matrix.lane == 'quick' || matrix.lane == 'release'
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.lane == 'release'
        run: apt-get update
      - if: inputs.long
        run: printf 'SYNOD_LONG=1\nSYNOD_SEED=%s\n' "$((GITHUB_RUN_ID % 1000000000))" >> "$GITHUB_ENV"
      - run: .ci/run ${{ matrix.lane }}

  platform:
    if: ${{ !inputs.long }}
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run check
      # With CI set, the tests that need Linux, POSIX or nats-server would fail instead of being skipped.
      - run: npm test
        env:
          CI: ""
