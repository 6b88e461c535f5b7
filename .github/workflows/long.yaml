name: long

on:
  schedule:
    - cron: '17 2 * * 6'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: long

jobs:
  slices:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        # Each job builds the tools again, so it takes many slices.
        part: [1, 2, 3, 4, 5, 6]
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # The upgrade tests build the released commits.
          persist-credentials: false
      - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
        with:
          go-version-file: go.mod
          cache: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: 26
      # Real nodes need root. The runner has no micromamba, and can reach the makers' releases.
      - run: sudo env "PATH=$PATH" QUORATE_DOWNLOADS=on .ci/run long "$PART" "$PARTS"
        env:
          PART: ${{ matrix.part }}
          PARTS: ${{ strategy.job-total }}
