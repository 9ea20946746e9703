name: CI
on:
  push:
    branches: [main]
  pull_request:
jobs:
  test:
    runs-on: ubuntu-latest
    container:
      image: node:20-bookworm
      # The tests start a Docker daemon, whose data cannot lie on the container's own overlay file system.
      options: --privileged --volume /var/lib/fleet-test-docker
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: sh .ci/run

  # Everything that fleet bundles is a devDependency: with --omit=dev nothing would be audited.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 20 }
      - run: npm audit --include=dev
