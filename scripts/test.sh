#!/bin/sh
# Runs tests, and installs what they need.
#
#   test.sh                                     most unit tests, and the main job on containers
#   test.sh ARGUMENT…                           what vitest takes the arguments for
#   test.sh --all [FEATURE…] [ARGUMENT…]        all tests that need no real k3s
#   test.sh --variants [FEATURE…] [ARGUMENT…]   of these, what .ci/run leaves out
#   test.sh --real [FEATURE…] [ARGUMENT…]       those that need a real k3s, or hours
#   test.sh --packaging [ARGUMENT…]             short for --all packaging
#
# test/fleet/features.ts has the features. The first ARGUMENT is a flag of vitest, or a part of a path with "/" or ".".
set -eu
cd "$(dirname "$0")/.."

if [ "${1-}" = --packaging ]; then
  shift
  set -- --all packaging "$@"
fi

prepare=
projects='--project unit --project e2e'
case ${1-} in
'')
  export FLEET_TEST_TIER=1
  prepare='prepare --main-job'
  ;;
--all | --variants | --real)
  mode=$1
  shift
  [ $# -gt 0 ] || [ "$mode" = --real ] || prepare=prepare
  export FLEET_TEST_FEATURES=
  while [ $# -gt 0 ]; do
    case $1 in -* | *[/.]*) break ;; esac
    FLEET_TEST_FEATURES="$FLEET_TEST_FEATURES $1"
    shift
  done
  if [ "$mode" = --variants ]; then export FLEET_TEST_TIER=3 FLEET_TEST_REUSE_PROCESS="${FLEET_TEST_REUSE_PROCESS-1}"; fi
  if [ "$mode" = --real ]; then
    projects='--project real'
    [ -d "${FLEET_TEST_K3S_DIR-}" ] || {
      echo 'Set FLEET_TEST_K3S_DIR to a directory of k3s releases: see "Real releases of k3s" in test/fleet/README.md.' >&2
      exit 64
    }
  fi
  # A feature need not have variants, nor tests on a real k3s.
  if [ -n "$FLEET_TEST_FEATURES" ] && [ $# -eq 0 ]; then set -- --passWithNoTests; fi
  ;;
*) projects= ;;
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

# shellcheck disable=SC2086
exec npx vitest run $projects "$@"
