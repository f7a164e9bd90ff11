# The two ways to build without Debian, with each container tool.
name: Image
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: image-${{ github.ref }}
  cancel-in-progress: true
jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        tool: [docker, podman]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    env:
      CONTAINER_TOOL: ${{ matrix.tool }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Build the Containerfile, and start the controller as its user
        run: |
          "$CONTAINER_TOOL" build --file Containerfile --tag localhost/ferrolb:test .
          "$CONTAINER_TOOL" run --rm --read-only --user 65534 localhost/ferrolb:test controller --help
      - name: Build archives and manifests
        run: |
          make image
          make image ARCH=arm64
          ls dist/ferrolb-amd64.tar dist/ferrolb-arm64.tar dist/ferrolb.yaml
