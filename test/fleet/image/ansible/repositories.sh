#!/bin/sh
# Builds the apt repositories /opt/fake-node/stable, which the node uses, and /opt/fake-node/next, which a test may add,
# and the wheels in /opt/fake-node/wheels.
set -eu

# package REPOSITORY NAME VERSION [FIELD]
package() {
  root=$(mktemp -d)
  chmod 755 "$root"
  mkdir -p "$root/DEBIAN" "$root/etc/demo" "$root/usr/share/demo" "/opt/fake-node/$1"
  printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: nobody <nobody@example.org>\nDescription: for tests\n' "$2" "$3" >"$root/DEBIAN/control"
  [ $# -lt 4 ] || echo "$4" >>"$root/DEBIAN/control"
  echo "version=$3" | tee "$root/usr/share/demo/$2" >"$root/etc/demo/$2.conf"
  echo "/etc/demo/$2.conf" >"$root/DEBIAN/conffiles"
  if [ "$2" = demo-daemon ]; then
    mkdir -p "$root/lib/systemd/system"
    printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' \
      >"$root/lib/systemd/system/demo-daemon.service"
    printf '#!/bin/sh\ngetent group staff2 >/dev/null || groupadd -r staff2\n' >"$root/DEBIAN/postinst"
    chmod 755 "$root/DEBIAN/postinst"
  fi
  file=/opt/fake-node/$1/$2_$3.deb
  dpkg-deb -Znone -b "$root" "$file" >/dev/null
  {
    cat "$root/DEBIAN/control"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "${file##*/}" "$(stat -c %s "$file")" "$(sha256sum <"$file" | cut -c -64)"
  } >>"/opt/fake-node/$1/Packages"
  rm -r "$root"
}

package stable demo-base 1
package stable demo-lib 1
package stable demo-tool 1 'Depends: demo-lib'
package stable demo-daemon 1 'Provides: demo-virtual'
package next demo-base 2
package next demo-tool 2 'Depends: demo-lib'
package next demo-extra 2 'Recommends: demo-lib'

echo 'deb [trusted=yes] copy:/opt/fake-node/stable ./' >/etc/apt/sources.list
apt-get update -q
apt-get install -y -q demo-base

mkdir /opt/fake-node/wheels
for version in 1.0 2.0; do
  root=$(mktemp -d)
  info=demo_py-$version.dist-info
  mkdir "$root/$info"
  echo "version = '$version'" >"$root/demo_py.py"
  printf 'Metadata-Version: 2.1\nName: demo-py\nVersion: %s\n' "$version" >"$root/$info/METADATA"
  printf 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n' >"$root/$info/WHEEL"
  printf '%s,,\n' demo_py.py "$info/METADATA" "$info/WHEEL" "$info/RECORD" >"$root/$info/RECORD"
  python3 -m zipfile -c "/opt/fake-node/wheels/demo_py-$version-py3-none-any.whl" "$root"/*
  rm -r "$root"
done
