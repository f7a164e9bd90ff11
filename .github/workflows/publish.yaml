# Needs the secrets COSIGN_KEY (the text of cosign.key) and COSIGN_PASSWORD, and the variable
# REGISTRY: HOST/PATH of a registry that accepts the workflow's token, as GitHub's own does.
name: Publish
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
    inputs:
      rebuild:
        description: The number of this rebuild of the selected tag
        type: number
        required: true
permissions:
  contents: read
jobs:
  publish:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    container: debian:13
    permissions:
      contents: write
      packages: write
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl gh git make skopeo
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version-file: .python-version
      - uses: sigstore/cosign-installer@faadad0cce49287aee09b3a48701e75088a2c6ad # v4.0.0
        with:
          cosign-release: v3.0.4
      - uses: azure/setup-helm@1a275c3b69536ee54be43f2070a358922e12c8d4 # v4.3.1
        with:
          version: v4.2.0
      - run: make check # installs .venv before any secret is present
      - env:
          TOKEN: ${{ github.token }}
        run: echo "$TOKEN" | skopeo login --authfile ~/.docker/config.json -u "$GITHUB_ACTOR" --password-stdin "${REGISTRY%%/*}"
      - env:
          COSIGN_KEY: ${{ secrets.COSIGN_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
          REBUILD: ${{ inputs.rebuild }}
        run: make publish KEY=env://COSIGN_KEY
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          cd dist/release-*
          gh release create "v${PWD##*/release-}" --target "$GITHUB_SHA" --notes "See CHANGELOG.md." ./*
