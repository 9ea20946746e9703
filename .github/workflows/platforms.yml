# macOS and Windows as the machines on which fleet runs. All other tests run on Linux: ci.yml.
name: Platforms
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

jobs:
  # Those that need no Linux: test/fleet/needs-linux.ts chooses them.
  unit:
    strategy:
      fail-fast: false
      matrix: { runner: [ubuntu-latest, macos-latest, windows-latest] }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - run: npm ci
      - run: npx vitest run --project unit
        env:
          FLEET_TEST_PORTABLE: 1

  # Installed as by a user, and a plan for a Linux machine behind an sshd of the same computer.
  plan:
    strategy:
      fail-fast: false
      matrix:
        # GitHub's machines with processors of Apple run no virtual machines.
        runner: [ubuntu-latest, macos-15-intel, windows-latest]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    defaults:
      run: { shell: bash }
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - run: npm ci && npm pack && npm install -g ./fleet-k3s-*.tgz
      - run: mkdir -p ~/.ssh && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519

      - name: The machine itself
        if: runner.os == 'Linux'
        run: |
          command -v sshd || sudo apt-get install -y openssh-server
          sudo systemctl start ssh
          cat ~/.ssh/id_ed25519.pub >> ~/.ssh/authorized_keys
          chmod -R go= ~/.ssh
          echo "NODE=$USER@127.0.0.1" >> "$GITHUB_ENV"

      - name: A virtual machine
        if: runner.os == 'macOS'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          # Homebrew builds no more bottles for Intel: https://docs.brew.sh/Support-Tiers
          gh release download v2.2.0 --repo lima-vm/lima --pattern lima-2.2.0-Darwin-x86_64.tar.gz --dir "$RUNNER_TEMP/lima"
          tar -C "$RUNNER_TEMP/lima" -xzf "$RUNNER_TEMP"/lima/*.tar.gz
          "$RUNNER_TEMP/lima/bin/limactl" start --tty=false --plain --name node template:debian-12
          echo "Include ~/.lima/node/ssh.config" >> ~/.ssh/config
          echo "NODE=lima-node" >> "$GITHUB_ENV"

      # The sshd of Windows itself gives PowerShell or cmd, and fleet's nodes are Linux.
      - name: Linux in Windows
        if: runner.os == 'Windows'
        uses: Vampire/setup-wsl@v7
        with:
          distribution: Debian-12
          additional-packages: openssh-server iproute2
      - name: Its sshd
        if: runner.os == 'Windows'
        env:
          # Git's bash would make Windows paths of those for Linux.
          MSYS_NO_PATHCONV: 1
        run: |
          wsl -u root -- sh -c 'umask 077; mkdir -p ~/.ssh; cat >> ~/.ssh/authorized_keys' < ~/.ssh/id_ed25519.pub
          # WSL ends a Linux that no program of Windows uses.
          wsl -u root -- sh -c 'mkdir -p /run/sshd; exec /usr/sbin/sshd -D -p 2222' > sshd.log 2>&1 &
          for _ in $(seq 60); do ssh-keyscan -p 2222 127.0.0.1 | grep -q . && break; sleep 1; done
          echo "NODE=root@127.0.0.1:2222" >> "$GITHUB_ENV"

      - run: fleet init --server "$NODE" --k3s-version latest
      - run: fleet run all --host-key-checking accept-new -- uname -a
      # 2: there is something to change.
      - run: fleet plan || test $? = 2
