#!/bin/sh
# Runs tests, and installs what they need.
#
#   test.sh [ARGUMENT…]               unit tests and the main job on containers; with arguments, what vitest takes them for
#   test.sh --all [ARGUMENT…]         all tests that need no real k3s
#   test.sh --packaging [ARGUMENT…]   of these, the tests of packaging and of other control nodes
#   test.sh --real [ARGUMENT…]        those that need a real k3s, or hours
set -eu
cd "$(dirname "$0")/.."

case ${1-} in
'')
  export FLEET_TEST_TIER=1
  prepare='prepare --main-job'
  set -- --project unit --project e2e
  ;;
--all)
  shift
  prepare=prepare
  set -- --project unit --project e2e "$@"
  ;;
--packaging)
  shift
  export FLEET_TEST_TIER=3
  prepare=
  set -- --project e2e "$@"
  ;;
--real)
  shift
  prepare=
  set -- --project real "$@"
  [ -d "${FLEET_TEST_K3S_DIR-}" ] || {
    echo 'Set FLEET_TEST_K3S_DIR to a directory of k3s releases: see "Real releases of k3s" in test/fleet/README.md.' >&2
    exit 64
  }
  ;;
*) prepare= ;;
esac

sh scripts/prepare.sh

# Scripts for nodes are tried on this machine too, in every shell and with every tool that a node may have. Archives are made with the
# real programs.
missing=
wanted() { command -v "$1" > /dev/null || missing="$missing $2"; }
wanted busybox busybox
wanted bzip2 bzip2
wanted curl curl
wanted ip iproute2
wanted ps procps
wanted python3 python3
wanted redis-server redis-server
wanted sudo sudo
wanted wget wget
wanted xz xz-utils
wanted zstd zstd
wanted /usr/sbin/sshd openssh-server
# Elsewhere the tests of these programs are skipped if they are missing: see test/fleet/programs.ts.
if [ -n "${CI-}" ]; then
  wanted doas opendoas
  wanted fish fish
  wanted ksh ksh
  wanted mksh mksh
  wanted systemd-socket-activate systemd
  wanted unzip unzip
  wanted zip zip
  wanted zsh zsh
  wanted /usr/sbin/locale-gen locales
fi
if [ -n "$missing" ]; then
  # Debian starts what it installs, and nobody has asked for an sshd or a Redis on this machine.
  policy=/usr/sbin/policy-rc.d
  if [ -e "$policy" ]; then policy=; else printf '#!/bin/sh\nexit 101\n' > "$policy" && chmod 755 "$policy"; fi
  # shellcheck disable=SC2086
  sh test/fleet/install-packages.sh 'the tests use them' $missing || { rm -f $policy; exit 1; }
  rm -f $policy
  case $missing in
  *openssh-server*) if [ -d /run/systemd/system ]; then systemctl disable --now ssh.service ssh.socket > /dev/null 2>&1 || :; fi ;;
  esac
  case $missing in
  *redis-server*) if [ -d /run/systemd/system ]; then systemctl disable --now redis-server.service > /dev/null 2>&1 || :; fi ;;
  esac
fi

# Node images and the k3s stand-in are built while the first tests run. A test that needs one waits for it; if a build failed, the test
# repeats it and shows the error.
# shellcheck disable=SC2086
if [ -n "$prepare" ]; then npm run --silent nodes -- $prepare < /dev/null & fi

exec npx vitest run "$@"
