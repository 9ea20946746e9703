# A tag `v1.2.3` publishes fleet as one file for each system, built and started on that system, and the npm package. Started by hand, it
# publishes nothing.
name: Release
on:
  push:
    tags: ['v*']
  workflow_dispatch:
permissions:
  contents: read

jobs:
  file:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-x64, runner: ubuntu-latest }
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
          - { platform: macos-x64, runner: macos-15-intel }
          - { platform: macos-arm64, runner: macos-latest }
          - { platform: windows-x64, runner: windows-latest }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    defaults:
      run: { shell: bash }
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - run: npm ci
      - run: npm run single-file -- ${{ matrix.platform }}
      # An ad hoc signature: without any, Apple's processors start no program.
      - if: runner.os == 'macOS'
        run: codesign --force --sign - release/fleet-${{ matrix.platform }}
      - name: Start it in an empty folder
        run: |
          fleet=$PWD/release/fleet-${{ matrix.platform }}${{ runner.os == 'Windows' && '.exe' || '' }}
          cd "$(mktemp -d)"
          "$fleet" --version
          "$fleet" init --server 127.0.0.1
          "$fleet" validate
          "$fleet" up --list-steps
          "$fleet" doc service
          "$fleet" licenses > licenses.txt
          grep '^Node.js ' licenses.txt
      - if: runner.os != 'Windows'
        run: cd release && tar -cJf "fleet-$PLATFORM.tar.xz" "fleet-$PLATFORM"{,.LICENSES.txt,.cdx.json}
        env:
          PLATFORM: ${{ matrix.platform }}
          XZ_OPT: '-9'
      - if: runner.os == 'Windows'
        run: cd release && 7z a -tzip -mx=9 fleet-windows-x64.zip fleet-windows-x64.{exe,LICENSES.txt,cdx.json}
      - name: It is below 40 MB
        run: test "$(cat release/*.tar.xz release/*.zip 2> /dev/null | wc -c)" -lt 40000000
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.platform }}
          path: |
            release/*.tar.xz
            release/*.zip
          compression-level: 0
          if-no-files-found: error

  publish:
    needs: file
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - name: The tag is the version of the package
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - uses: actions/download-artifact@v4
        with: { path: release, merge-multiple: true }
      - run: npm ci && npm pack --pack-destination release
      - run: cd release && sha256sum -- * > sha256sums.txt
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes release/*
        env:
          GH_TOKEN: ${{ github.token }}
