# A tag such as v0.1.0 makes a release: the tests pass, `.ci/dist` makes the packages on each kind of machine, and they are published together.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml
    with: { full: true }

  version:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - name: The tag is the version
        run: grep --quiet --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml

  build:
    strategy:
      matrix:
        machine: [ubuntu-latest, ubuntu-24.04-arm, macos-latest, macos-15-intel]
    runs-on: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v5
      - if: runner.os == 'Linux'
        run: |
          sudo apt-get update && sudo apt-get install --yes musl-tools
          rustup target add "$(uname -m)-unknown-linux-musl"
      - run: pipx install 'maturin>=1.9,<2'
      - run: .ci/dist
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.machine }}
          path: |
            target/packages/*.tar.gz
            target/packages/*.whl
          if-no-files-found: error

  publish:
    needs: [test, version, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v8
        with:
          path: packages
          merge-multiple: true
      - run: packaging/npm/pack packages
      - run: cd packages && sha256sum -- * >SHA256SUMS
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - name: Publish the Docker image
        run: |
          for machine in amd64:x86_64 arm64:aarch64; do
            mkdir -p "programs/${machine%:*}/bin"
            tar --extract --file packages/glomers-*-"${machine#*:}"-unknown-linux-musl.tar.gz \
              --directory "programs/${machine%:*}/bin" --strip-components 1 --wildcards '*/glomers'
          done
          # Its registry knows small letters only.
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx build --push --platform linux/amd64,linux/arm64 --build-context program=programs \
            --tag "$image:${GITHUB_REF_NAME#v}" --tag "$image:latest" .
      # This is the only step that can't be repeated, so it comes last.
      - run: gh release create "$GITHUB_REF_NAME" --generate-notes packages/*
