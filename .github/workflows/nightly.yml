# The parts of `tests/run all` that pull requests do not run, each on a machine of its own.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.95.0"
  CI: "true"

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [lab, lab-more, clients, docs, exhaustive, cost, kills, crowd, incidents, causes, month, mesh, patroni, engines, mutations, release, install]
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    # The lab needs root on Debian 12. Its engines keep their data in /tmp, which must not be an overlay.
    container:
      image: rust:1.95.0-bookworm
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - if: matrix.part == 'clients'
        uses: mamba-org/setup-micromamba@4b9113af4fba0e9e1124b252dd6497a419e7396d # v1.11.0
        with:
          micromamba-version: 1.5.8-0
          init-shell: none
      - run: ./tests/run ${{ matrix.part }}
