import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';
import { parseAddresses, parseInterfaceValue, parseRoute } from './host-network.ts';
import { detectPackageManager, managerOf } from './package.ts';
import { rebootChecks } from './reboot-needed.ts';
import { modeOf } from './selinux.ts';

/** Everything that `gather_facts` needs, from one query. */
export type HostFacts = ReturnType<typeof parseHostFacts>;

/** Prints `1` if a hierarchy of cgroup v1 is mounted, else `none`. For hosts without cgroup v2. */
export const cgroupV1OrNone: ShellScript = sh`v=none; for f in /sys/fs/cgroup/*/cgroup.procs; do [ ! -e "$f" ] || v=1; done; echo "$v"`;

/**
 * Source: os-release, uname, /proc, /sys, `ip`, `id`. Files are read with shell builtins where possible, because starting
 * processes dominates the run time. Clock and free memory are as of the query.
 */
export const hostFacts: Fact<HostFacts> = {
  key: 'host:facts',
  sh: sh`section() { printf '\\n===%s\\n' "$1"; }
# The first line of a file, with or without a newline.
line() { a=; [ -r "$1" ] && { read -r a || [ -n "$a" ]; } <"$1" && echo "$a"; } 2>/dev/null
section os; f=/etc/os-release; [ -r "$f" ] || f=/usr/lib/os-release
if [ -r "$f" ]; then while IFS= read -r a || [ -n "$a" ]; do printf '%s\\n' "$a"; done <"$f"; fi
section debian; line /etc/debian_version
section uname; uname -m
for f in osrelease version hostname; do line /proc/sys/kernel/$f; done
# Byte 4 of an ELF file is 1 for 32 bits, and 2 for 64.
section elf; od -An -j4 -N1 -tu1 /bin/sh 2>/dev/null
section hosts; if [ -r /etc/hosts ]; then cat /etc/hosts; fi
section init; if [ -d /run/systemd/system ]; then echo systemd; elif [ -x /sbin/openrc-run ] || command -v rc-service >/dev/null 2>&1; then echo openrc; else echo other; fi
section pkg; ( ${detectPackageManager}
echo "$m" )
section mem; while read -r k a b; do case $k in Mem*|Swap*) echo "$k $a $b" ;; esac; [ "$k" != SwapFree: ] || break; done </proc/meminfo 2>/dev/null
section cpu; awk '/^processor/ { n++ } !m && /^(model name|Model)/ { sub(/^[^:]*: */, ""); m = $0 } END { print n + 0; print m }' /proc/cpuinfo 2>/dev/null
section boot; for f in sys/kernel/random/boot_id uptime; do line /proc/$f; done
section machine; line /etc/machine-id
section uuid; line /sys/class/dmi/id/product_uuid
section product; line /sys/class/dmi/id/product_name || if [ -r /proc/device-tree/model ]; then tr -d '\\0' </proc/device-tree/model; fi
section virt; line /run/systemd/container || if command -v systemd-detect-virt >/dev/null 2>&1; then systemd-detect-virt; fi
section addresses; ip -o addr show 2>/dev/null
section route4; ip -4 route get 1.1.1.1 2>/dev/null || ip -4 route show default 2>/dev/null
# Scope 00 is global. Without such an address there is no route to the internet.
section route6; while read -r a b a scope a; do if [ "$scope" = 00 ]; then ip -6 route get 2606:4700:4700::1111 2>/dev/null || ip -6 route show default 2>/dev/null; break; fi; done </proc/net/if_inet6 2>/dev/null
section macs; for i in /sys/class/net/*; do if [ -r "$i/address" ]; then read -r a <"$i/address"; echo "$i $a"; fi; done 2>/dev/null
section mtu; for i in /sys/class/net/*; do if [ -r "$i/mtu" ]; then read -r a <"$i/mtu"; echo "$i $a"; fi; done 2>/dev/null
section dns; if [ -r /etc/resolv.conf ]; then while read -r a b || [ -n "$a" ]; do case $a in nameserver) echo "$a $b" ;; esac; done </etc/resolv.conf; fi
section cgroup; if [ -r /sys/fs/cgroup/cgroup.controllers ]; then echo 2; line /sys/fs/cgroup/cgroup.controllers; else ${cgroupV1OrNone}; while read -r a b b k; do [ "$k" != 1 ] || echo "$a"; done </proc/cgroups; fi 2>/dev/null
section lsm; line /sys/fs/selinux/enforce || echo off; line /sys/module/apparmor/parameters/enabled || echo N
section container; if [ -r /run/systemd/container ]; then line /run/systemd/container; elif [ -e /.dockerenv ]; then echo docker; else { tr '\\0' '\\n' </proc/1/environ | sed -n 's/^container=//p'; } 2>/dev/null; fi
section reboot; ${rebootChecks}
section user; i=$(id); u=\${i#uid=}; g=\${i#*gid=}; u=\${u%%[!0-9]*}; g=\${g%%[!0-9]*}
n=\${i%%)*}; n=\${n#uid="$u"}; case $n in '('*) n=\${n#?} ;; *) n=$u ;; esac; echo "$n"; echo "$u"; echo "$g"; echo "$HOME"; echo "$SHELL"
section env; echo "path $PATH"; echo "sudo \${SUDO_USER-}"
section zone; date +%Z%n%s%n%z
section cmdline; line /proc/cmdline
true`,
  parse: parseHostFacts,
};

/** Parses the output of `hostFacts`: sections that begin with `===name`. */
export function parseHostFacts(answer: Answer) {
  const sections = new Map<string, string>();
  for (const part of answer.stdout.split(/^===/m).slice(1)) {
    const end = part.indexOf('\n');
    sections.set(part.slice(0, end), part.slice(end + 1).trim());
  }
  if (!sections.has('os') || !sections.has('uname')) {
    throw new Error(
      `unexpected output while gathering facts: ${JSON.stringify(answer.stdout.slice(0, 80))} ${answer.stderr.trim()}`,
    );
  }
  const read = (name: string) => sections.get(name) ?? '';
  const rows = (name: string) =>
    read(name)
      .split('\n')
      .filter((line) => line !== '');
  const os = parseOsRelease(read('os'));
  const [architecture = '', kernel = '', kernelVersion = '', nodeName = ''] = rows('uname');
  const memory = (key: string) => Number(new RegExp(`^${key}: *(\\d+)`, 'm').exec(read('mem'))?.[1] ?? 0);
  const [cpus = '1', cpuModel = ''] = rows('cpu');
  const [bootId = '', uptime = '0'] = rows('boot');
  const [cgroupVersion = '1', ...controllers] = rows('cgroup');
  const [enforce = 'off', appArmor = 'N'] = rows('lsm');
  const [userName = '', uid = '0', gid = '0', home = '', shell = ''] = rows('user');
  const environment = new Map(rows('env').map((line) => [line.split(' ', 1)[0], line.replace(/^\S* /, '')]));
  const [timezone = '', clock = '0', timezoneOffset = '+0000'] = rows('zone');
  const init = read('init');
  const isWsl = /microsoft|wsl/i.test(`${kernel} ${read('virt')}`);
  return {
    os: {
      /** ID in os-release: `debian`, `rocky`, `alpine`. */
      id: os.get('ID') ?? 'linux',
      /** ID_LIKE in os-release, the most similar first: `rhel centos fedora`. */
      like: (os.get('ID_LIKE') ?? '').split(' ').filter((word) => word !== ''),
      version: os.get('VERSION_ID') ?? '',
      /** For Debian with the point release, `12.11`, as in Ansible; else the version. */
      fullVersion:
        (os.get('ID') === 'debian' ? /^\d+\.\d+$/.exec(read('debian'))?.[0] : undefined) ??
        os.get('VERSION_ID') ??
        '',
      codename: os.get('VERSION_CODENAME') ?? '',
      name: os.get('NAME') ?? 'Linux',
      prettyName: os.get('PRETTY_NAME') ?? '',
      variant: os.get('VARIANT_ID'),
      ostreeVersion: os.get('OSTREE_VERSION'),
    },
    /** `uname -m`: x86_64, aarch64, armv7l. */
    architecture,
    /** The 32-bit Raspberry Pi OS boots a 64-bit kernel on a Pi 4. */
    userspaceBits: read('elf') !== '1' && /64|s390x/.test(architecture) ? 64 : 32,
    kernel,
    kernelVersion,
    hostname: nodeName,
    /** From /etc/hosts, to avoid a DNS lookup. Falls back to the host name. */
    fqdn: fqdnOf(nodeName, read('hosts')),
    init: init === 'systemd' || init === 'openrc' ? init : 'other',
    packageManager: managerOf(read('pkg')),
    memoryTotalKiB: memory('MemTotal'),
    memoryFreeKiB: memory('MemFree'),
    swapTotalKiB: memory('SwapTotal'),
    swapFreeKiB: memory('SwapFree'),
    cpus: Math.max(1, Number(cpus) || 1),
    cpuModel,
    bootId,
    uptimeS: Math.floor(Number(uptime.split(' ')[0])),
    machineId: read('machine'),
    /** Empty if there is none, or if the user of the step is not root. */
    productUuid: read('uuid').toLowerCase(),
    productName: read('product'),
    virtualization: read('virt') || 'none',
    addresses: parseAddresses(rows('addresses')).map(({ words: _words, ...address }) => address),
    defaultIpv4: parseRoute(rows('route4')),
    defaultIpv6: parseRoute(rows('route6')),
    macs: new Map(rows('macs').map(parseInterfaceValue)),
    /** The MTU by interface, in bytes. */
    mtus: new Map(
      rows('mtu').map((line) => [parseInterfaceValue(line)[0], Number(parseInterfaceValue(line)[1])]),
    ),
    nameServers: rows('dns').map((line) => line.split(/\s+/)[1] ?? ''),
    /** `undefined` if no cgroups are mounted, as on Alpine until its service `cgroups` starts. */
    cgroupVersion: cgroupVersion === 'none' ? undefined : cgroupVersion === '2' ? 2 : 1,
    /** Whether memory cgroups are enabled. The firmware of Raspberry Pis disables them. */
    cgroupMemory: controllers.some((line) => line.split(' ').includes('memory')),
    /** `Raspberry Pi 4 Model B Rev 1.4`; empty for other machines. */
    piModel: read('product').startsWith('Raspberry Pi') ? read('product') : '',
    /** `docker`, `lxc`, `wsl` …; empty on physical and virtual machines. */
    container: isWsl ? 'wsl' : (rows('container')[0] ?? ''),
    /** The OS requests a reboot, or a new kernel was installed since the last boot. */
    // The kernel of a container belongs to its host.
    rebootPending:
      rows('reboot').includes('asked') || (rows('reboot').length > 0 && rows('container').length === 0),
    selinux: modeOf(enforce),
    appArmor: appArmor === 'Y',
    user: {
      name: userName,
      uid: Number(uid),
      gid: Number(gid),
      home,
      shell,
      path: environment.get('path') ?? '',
      /** The user that called sudo, if any. */
      sudoUser: environment.get('sudo') ?? '',
    },
    timezone,
    /** The difference to UTC: `+0200`. */
    timezoneOffset,
    /** The clock of the host, in seconds since 1970. */
    clockS: Number(clock),
    kernelCommandLine: read('cmdline'),
  } as const;
}

/** `NAME="value"` lines. Values may have single or double quotes, and backslashes before `"$\``. */
export function parseOsRelease(text: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const line of text.split('\n')) {
    const match = /^([A-Z_0-9]+)=(.*)$/.exec(line.trim());
    if (match?.[1] === undefined || match[2] === undefined) continue;
    const quoted = /^(["'])(.*)\1$/.exec(match[2]);
    values.set(match[1], (quoted?.[2] ?? match[2]).replace(/\\(.)/g, '$1'));
  }
  return values;
}

function fqdnOf(hostname: string, hosts: string): string {
  if (hostname.includes('.')) return hostname;
  for (const line of hosts.split('\n')) {
    const [, canonical = '', ...aliases] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (canonical.includes('.') && (aliases.includes(hostname) || canonical.startsWith(`${hostname}.`)))
      return canonical;
  }
  return hostname;
}
