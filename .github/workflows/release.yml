# A tag `v1.2.3` becomes a draft of a release; docs/development/releasing.md says what is left to do.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  # The compiler is a part of the binary: another one gives other bytes.
  RUSTUP_TOOLCHAIN: "1.100.1"

jobs:
  dependencies:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
      - name: Check licences, sources and known vulnerabilities
        run: CI=true tests/tools/deny advisories

  build:
    strategy:
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Install the compilers for static binaries
        run: |
          rustup toolchain install --profile minimal --target "$(uname -m)-unknown-linux-musl" "$RUSTUP_TOOLCHAIN"
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends musl-tools
      - name: Build
        run: dist/build
      - name: Check that the tag names this version
        run: ls "dist/out/pinnace-${GITHUB_REF_NAME#v}"-linux-*
      - name: Build again elsewhere and compare
        run: |
          git clone --quiet . "$RUNNER_TEMP/elsewhere/pinnace"
          "$RUNNER_TEMP/elsewhere/pinnace/dist/build"
          diff dist/out/SHA256SUMS "$RUNNER_TEMP/elsewhere/pinnace/dist/out/SHA256SUMS"
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: ${{ matrix.machine }}
          path: dist/out/pinnace-*
          if-no-files-found: error

  release:
    needs: [dependencies, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          merge-multiple: true
      - run: |
          sha256sum -- pinnace-* >SHA256SUMS
          mkdir contents
          for machine in amd64 arm64; do cp pinnace-*-linux-"$machine".cdx.json "contents/$machine.json"; done
      - name: Attest where the files were built
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-checksums: SHA256SUMS
      - name: Attest what the x86_64 binary contains
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: pinnace-*-linux-amd64
          sbom-path: contents/amd64.json
      - name: Attest what the aarch64 binary contains
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: pinnace-*-linux-arm64
          sbom-path: contents/arm64.json
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes "See docs/changelog.md." -- pinnace-* SHA256SUMS
