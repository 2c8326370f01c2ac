# The default parts of `tests/run` that need no lab, and the licences. The lab needs root on Debian; `nightly` runs it.
name: tests
on:
  pull_request:
  push:
    branches: [main]

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.100.1"
  CI: "true"
  CARGO_INCREMENTAL: "0"

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [checks, licences, simulated programs]
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install --profile minimal --component clippy,rustfmt "$RUSTUP_TOOLCHAIN"
      - name: Install tmux
        if: matrix.part == 'simulated programs'
        run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends tmux
      - run: ./tests/run ${{ matrix.part }}
