# Runs the long suites that have waited longest, and commits their results.
# Suites that the runner cannot run are listed as left out, and stay due.
name: Long suites
on:
  schedule:
    - cron: "17 3 * * 6"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: long-suites
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container: # make installs Debian's packages as root, and the labs create network namespaces
      image: debian:12
      options: --privileged --init
    outputs:
      results: ${{ steps.results.outputs.lines }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the tests of upgrades need the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version-file: scripts/envtest/go.mod
          cache: false
      - run: make test-long SUITE=due MINUTES=60
      - id: results
        if: always()
        run: |
          {
            echo 'lines<<END'
            git diff tests/results.tsv | sed -n 's/^+\([0-9]\)/\1/p'
            echo END
          } >> "$GITHUB_OUTPUT"
  record: # a job of its own, so that no test has the right to push
    needs: test
    if: always() && needs.test.outputs.results != ''
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          ref: ${{ github.ref_name }}
      - env:
          RESULTS: ${{ needs.test.outputs.results }}
        run: |
          printf '%s\n' "$RESULTS" >> tests/results.tsv # the next run prunes the lines that these replace
          git config user.name 'github-actions[bot]'
          git config user.email 'github-actions[bot]@users.noreply.github.com'
          git commit --message "Record the results of the long suites" tests/results.tsv
          git push
