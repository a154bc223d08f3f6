# Releases the version that a tag names. The logic is in scripts/publish.ts, and the owner's steps in CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

# Two runs for one tag could both find the version absent, and push it.
concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: false

env:
  # Optional. By default, GitHub's container registry.
  CONTAINER_REGISTRY: ${{ vars.CONTAINER_REGISTRY }}

# The jobs that need more than Node run on Debian 12, so that they have the tools with which their scripts are tested.
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: python:3.15-bookworm
    permissions:
      contents: read
      # It writes nothing, but must query the registry with the same rights as the job `push`.
      packages: write
    steps:
      - &checkout
        uses: actions/checkout@v5
        with:
          persist-credentials: false
      - &node
        uses: actions/setup-node@v5
        with:
          node-version: "26"
      - &tools
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends buildah runc skopeo
      - run: npm run publish-release -- check
        env: &token
          GITHUB_TOKEN: ${{ github.token }}

  ci:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml

  tested:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: read
      contents: read
    steps:
      - *checkout
      - *node
      - run: npm run publish-release -- tested
        env: *token

  files:
    needs: tested
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: python:3.15-bookworm
    permissions:
      contents: read
    env:
      # The checkout belongs to the runner's user, and the build runs git as root.
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - *checkout
      - *node
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - &micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: npm ci
      - run: npx node scripts/ensure.ts java
      - run: npm run release
      - uses: actions/upload-artifact@v6
        with:
          name: files
          path: release/
          if-no-files-found: error
          overwrite: true

  # Each image is built and started on its own architecture, so it has V8's code cache and needs no emulation.
  image:
    needs: tested
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    container: &privileged
      image: python:3.15-bookworm
      # buildah creates mount namespaces.
      options: --init --privileged
    permissions:
      contents: read
    steps:
      - *checkout
      - *node
      - *tools
      - run: npm run publish-release -- image
      - uses: actions/upload-artifact@v6
        with:
          name: image-${{ matrix.architecture }}
          path: release/image-${{ matrix.architecture }}.tar
          if-no-files-found: error
          overwrite: true

  push:
    needs: [files, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: *privileged
    permissions:
      contents: read
      packages: write
    steps:
      - *checkout
      - *node
      - *micromamba
      - *tools
      - uses: actions/download-artifact@v7
        with:
          path: release
          merge-multiple: true
      - run: npm run publish-release -- push
        env: *token

  release:
    needs: push
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: python:3.15-bookworm
    permissions:
      contents: write
      packages: read
    steps:
      - *checkout
      - *node
      - *micromamba
      - *tools
      - uses: actions/download-artifact@v7
        with:
          name: files
          path: release
      - uses: actions/download-artifact@v7
        with:
          pattern: archive-*
          path: release
          merge-multiple: true
      - run: npm run publish-release -- release
        env: *token
