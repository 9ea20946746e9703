name: CI
on:
  push:
    branches: [main]
  pull_request:
jobs:
  # What .ci/run does on one machine, and the tests of packaging and of other control nodes.
  # Without FLEET_TEST_REUSE_PROCESS, so that each command of a test starts a new process.
  test:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: checks and npm test, run: npm run check && npm run docs -- --check && npm test }
          - { name: containers 1/4, run: FLEET_TEST_TIER=2 npm run test:all -- --shard=1/4 }
          - { name: containers 2/4, run: FLEET_TEST_TIER=2 npm run test:all -- --shard=2/4 }
          - { name: containers 3/4, run: FLEET_TEST_TIER=2 npm run test:all -- --shard=3/4 }
          - { name: containers 4/4, run: FLEET_TEST_TIER=2 npm run test:all -- --shard=4/4 }
          - { name: packaging, run: npm test -- --packaging }
    runs-on: ubuntu-latest
    container:
      image: node:20-bookworm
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
        with: { node-version: 20 }
      - run: npm audit --include=dev
