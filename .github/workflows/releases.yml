# Real releases of k3s, as they are published: the other tests run a stand-in.
name: Releases of k3s
on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

jobs:
  # The newest patch of each supported minor version, and `latest`, in containers and on the virtual node.
  real:
    runs-on: ubuntu-latest
    # As in ci.yml. The disk of the virtual node is built as root, with the mirror and the archive keys of this Debian.
    container:
      image: node:24-bookworm
      options: --privileged --volume /var/lib/fleet-test-docker
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - run: sh scripts/prepare.sh
      - run: |
          oldest=$(npx tsx -e "import { supportedReleases } from './src/k3s/rules/supported-releases.ts'; console.log(supportedReleases.oldest)")
          npm run --silent fleet -- airgap pull --version "$oldest,latest" --upgrade-path --out "$RUNNER_TEMP/k3s"
      # The charts and images of docs/services.md, without which its tests are skipped.
      - run: |
          cat > "$RUNNER_TEMP/services.yml" <<'END'
          k3s_cluster:
            children: {server: {hosts: {127.0.0.1: }}}
            vars:
              k3s_version: stable
              charts:
                - {name: metallb, addresses: 192.0.2.80-192.0.2.99}
                - {name: cert-manager, issuer: ca}
                - {name: k3k, repository: https://rancher.github.io/k3k, version: 1.1.0}
          END
          npm run --silent fleet -- airgap pull -i "$RUNNER_TEMP/services.yml" --arch amd64 \
            --images traefik/whoami:v1.11,rancher/k3s:v1.36.3-k3s1 --out "$RUNNER_TEMP/k3s"
      - run: FLEET_TEST_K3S_DIR="$RUNNER_TEMP/k3s" npm run test:real

  # A machine with a kernel of its own, as a user would do it: the package installed from a clone, SSH, `latest`.
  machine:
    strategy:
      fail-fast: false
      matrix: { runner: [ubuntu-latest, ubuntu-24.04-arm] }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - name: SSH to this machine
        run: |
          command -v sshd || sudo apt-get install -y openssh-server
          sudo systemctl start ssh
          install -d -m 700 ~/.ssh
          ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
          cat ~/.ssh/id_ed25519.pub >> ~/.ssh/authorized_keys
          chmod 600 ~/.ssh/authorized_keys
      - run: npm ci && npm pack && npm install -g ./fleet-k3s-*.tgz
      - run: fleet init --server "$USER@$(hostname -I | cut -d ' ' -f 1)" --k3s-version latest
      - run: fleet up --yes --host-key-checking accept-new
      - run: fleet plan # exit code 2, and so a failure, where anything is left to do
      - run: |
          kubectl --context k3s-ansible wait --for=condition=Ready nodes --all --timeout=60s
          kubectl --context k3s-ansible -n kube-system rollout status deployment/coredns --timeout=300s
      - run: fleet status
      - run: fleet reset --yes --confirm k3s-ansible
      - run: test ! -e /var/lib/rancher && test ! -e /usr/local/bin/k3s
