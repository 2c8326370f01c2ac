# The parts of `tests/run all` that pull requests do not run, each on a machine of its own, and new advisories.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.100.1"
  CI: "true"
  CARGO_INCREMENTAL: "0"

jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
      - run: tests/tools/deny advisories

  part:
    strategy:
      fail-fast: false
      matrix:
        part: [lab, lab-more, clients, docs, exhaustive, cost, kills, crowd, incidents, causes, repairs, month, nights, proxy, mesh, patroni, engines, mutations, release, install]
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    # The lab needs root on Debian 12. Its engines keep their data in /tmp, which must not be an overlay.
    container:
      image: rust:1.100.1-bookworm
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - if: matrix.part == 'clients' || matrix.part == 'proxy'
        uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-version: 2.6.0-0
          init-shell: none
      - run: ./tests/run ${{ matrix.part }}
