name: CI
on:
  push:
    branches: [main]
  pull_request:
jobs:
  # All tests, with the variants that .ci/run leaves out, on the Node.js that the executable contains.
  # Without FLEET_TEST_REUSE_PROCESS, so that each command of a test starts a new process.
  test:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: checks, node: 24, run: npm run check && npm run docs -- --check }
          - { name: tests 1/6, node: 24, run: npm run test:all -- --shard=1/6 }
          - { name: tests 2/6, node: 24, run: npm run test:all -- --shard=2/6 }
          - { name: tests 3/6, node: 24, run: npm run test:all -- --shard=3/6 }
          - { name: tests 4/6, node: 24, run: npm run test:all -- --shard=4/6 }
          - { name: tests 5/6, node: 24, run: npm run test:all -- --shard=5/6 }
          - { name: tests 6/6, node: 24, run: npm run test:all -- --shard=6/6 }
          # The oldest version that fleet supports.
          - { name: npm test on Node.js 20, node: 20, run: npm test }
    runs-on: ubuntu-latest
    container:
      image: node:${{ matrix.node }}-bookworm
      # The tests start a Docker daemon, whose data cannot lie on the container's own overlay file system.
      options: --privileged --volume /var/lib/fleet-test-docker
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
      # The checkout belongs to the runner's user, and the tests run git in it as root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The tests get Kubernetes' servers and sops with it. scripts/test.sh and the tests install the programs from Debian.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - run: sh scripts/prepare.sh
      - run: ${{ matrix.run }}

  # Everything that fleet bundles is a devDependency: with --omit=dev nothing would be audited.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - run: npm audit --include=dev
