import type { HostFacts } from './host.ts';
import type { DefaultRoute, HostAddress } from './host-network.ts';

/** Ansible's names of a distribution and its family, by ID in os-release. */
const DISTRIBUTIONS: Readonly<Record<string, readonly [string, string]>> = {
  debian: ['Debian', 'Debian'],
  raspbian: ['Debian', 'Debian'],
  ubuntu: ['Ubuntu', 'Debian'],
  linuxmint: ['Linux Mint', 'Debian'],
  rhel: ['RedHat', 'RedHat'],
  centos: ['CentOS', 'RedHat'],
  rocky: ['Rocky', 'RedHat'],
  almalinux: ['AlmaLinux', 'RedHat'],
  ol: ['OracleLinux', 'RedHat'],
  amzn: ['Amazon', 'RedHat'],
  fedora: ['Fedora', 'RedHat'],
  sles: ['SLES', 'Suse'],
  'opensuse-leap': ['openSUSE Leap', 'Suse'],
  'opensuse-tumbleweed': ['openSUSE Tumbleweed', 'Suse'],
  'sle-micro': ['SLE Micro', 'Suse'],
  'sl-micro': ['SL-Micro', 'Suse'],
  suse: ['SUSE', 'Suse'],
  opensuse: ['openSUSE', 'Suse'],
  'opensuse-microos': ['openSUSE MicroOS', 'Suse'],
  arch: ['Archlinux', 'Archlinux'],
  archarm: ['Archlinux', 'Archlinux'],
  alpine: ['Alpine', 'Alpine'],
  flatcar: ['Flatcar', 'Flatcar'],
  gentoo: ['Gentoo', 'Gentoo'],
};

/** The values of `ansible_distribution` and `ansible_os_family` on the systems that fleet knows. */
export const linuxNames: readonly string[] = [...new Set(Object.values(DISTRIBUTIONS).flat())];

/** Ansible's name for the family of a distribution, such as `RedHat`; `undefined` if it is unknown. */
export function familyOf({ os }: Pick<HostFacts, 'os'>): string | undefined {
  return [os.id, ...os.like].map((name) => DISTRIBUTIONS[name]?.[1]).find((family) => family !== undefined);
}

/** The variables that `gather_facts` sets, under Ansible's names. */
export function ansibleFactsOf(facts: HostFacts): {
  /** Without `ansible_`: `distribution`, `default_ipv4` … */
  readonly ansible_facts: Readonly<Record<string, unknown>>;
  /** With `ansible_`: `ansible_distribution` … */
  readonly variables: Readonly<Record<string, unknown>>;
} {
  const known = DISTRIBUTIONS[facts.os.id];
  const family = familyOf(facts);
  const megabytes = (kib: number) => Math.floor(kib / 1024);
  const inFacts: Record<string, unknown> = {
    distribution: known?.[0] ?? facts.os.name,
    distribution_version: facts.os.fullVersion,
    distribution_major_version: facts.os.fullVersion.split('.')[0] ?? '',
    ...(facts.os.fullVersion.includes('.')
      ? { distribution_minor_version: facts.os.fullVersion.split('.')[1] }
      : {}),
    distribution_release: facts.os.codename,
    os_family: family ?? facts.os.name,
    architecture: facts.architecture,
    machine: facts.architecture,
    userspace_architecture:
      facts.architecture === 'x86_64' && facts.userspaceBits === 32 ? 'i386' : facts.architecture,
    userspace_bits: String(facts.userspaceBits),
    kernel: facts.kernel,
    kernel_version: facts.kernelVersion,
    system: 'Linux',
    hostname: facts.hostname.split('.')[0] ?? facts.hostname,
    nodename: facts.hostname,
    fqdn: facts.fqdn,
    domain: facts.fqdn.includes('.') ? facts.fqdn.slice(facts.fqdn.indexOf('.') + 1) : '',
    service_mgr: facts.init === 'other' ? 'unknown' : facts.init,
    pkg_mgr: facts.packageManager ?? 'unknown',
    memtotal_mb: megabytes(facts.memoryTotalKiB),
    memfree_mb: megabytes(facts.memoryFreeKiB),
    swaptotal_mb: megabytes(facts.swapTotalKiB),
    swapfree_mb: megabytes(facts.swapFreeKiB),
    memory_mb: {
      real: {
        total: megabytes(facts.memoryTotalKiB),
        free: megabytes(facts.memoryFreeKiB),
        used: megabytes(facts.memoryTotalKiB - facts.memoryFreeKiB),
      },
      swap: { total: megabytes(facts.swapTotalKiB), free: megabytes(facts.swapFreeKiB) },
    },
    processor: [facts.cpuModel],
    processor_vcpus: facts.cpus,
    processor_count: 1,
    processor_cores: facts.cpus,
    processor_nproc: facts.cpus,
    uptime_seconds: facts.uptimeS,
    boot_id: facts.bootId,
    machine_id: facts.machineId,
    product_uuid: facts.productUuid,
    product_name: facts.productName,
    virtualization_type: facts.virtualization,
    virtualization_role: facts.virtualization === 'none' ? 'host' : 'guest',
    default_ipv4: routeFacts(facts, facts.defaultIpv4, 'ipv4'),
    default_ipv6: routeFacts(facts, facts.defaultIpv6, 'ipv6'),
    all_ipv4_addresses: facts.addresses
      .filter((one) => one.family === 'ipv4' && !one.address.startsWith('127.'))
      .map((one) => one.address),
    all_ipv6_addresses: facts.addresses
      .filter((one) => one.family === 'ipv6' && one.address !== '::1')
      .map((one) => one.address),
    interfaces: [...new Set([...facts.macs.keys(), ...facts.addresses.map((one) => one.interface)])],
    dns: { nameservers: facts.nameServers },
    selinux:
      facts.selinux === 'disabled'
        ? { status: 'disabled' }
        : { status: 'enabled', mode: facts.selinux, config_mode: facts.selinux },
    apparmor: { status: facts.appArmor ? 'enabled' : 'disabled' },
    user_id: facts.user.name,
    user_uid: facts.user.uid,
    user_gid: facts.user.gid,
    user_dir: facts.user.home,
    user_shell: facts.user.shell,
    real_user_id: facts.user.uid,
    real_group_id: facts.user.gid,
    effective_user_id: facts.user.uid,
    effective_group_id: facts.user.gid,
    env: {
      HOME: facts.user.home,
      SHELL: facts.user.shell,
      USER: facts.user.name,
      PATH: facts.user.path,
      ...(facts.user.sudoUser === '' ? {} : { SUDO_USER: facts.user.sudoUser }),
    },
    // fleet does not run the programs in facts.d.
    local: {},
    date_time: dateFacts(facts),
    lsb:
      family === 'Debian'
        ? {
            id: known?.[0] ?? facts.os.name,
            codename: facts.os.codename,
            release: facts.os.version,
            description: facts.os.prettyName,
            major_release: facts.os.version.split('.')[0] ?? '',
          }
        : {},
    cmdline: commandLineFacts(facts.kernelCommandLine),
    gather_subset: ['all'],
    module_setup: true,
  };
  for (const name of inFacts.interfaces as readonly string[])
    inFacts[variableName(name)] = interfaceFacts(facts, name);
  return {
    ansible_facts: inFacts,
    variables: Object.fromEntries(Object.entries(inFacts).map(([name, value]) => [`ansible_${name}`, value])),
  };
}

function variableName(name: string): string {
  return name.replace(/[^A-Za-z0-9_]/g, '_');
}

function routeFacts(
  facts: HostFacts,
  route: DefaultRoute | undefined,
  family: 'ipv4' | 'ipv6',
): Record<string, unknown> {
  if (route === undefined) return {};
  const address =
    facts.addresses.find((one) => one.family === family && one.address === route.address) ??
    facts.addresses.find(
      (one) => one.family === family && one.interface === route.interface && one.scope === 'global',
    );
  return {
    interface: route.interface,
    alias: route.interface,
    gateway: route.gateway ?? '',
    address: route.address ?? address?.address ?? '',
    prefix: address === undefined ? '' : String(address.prefixLength),
    ...(family === 'ipv4' && address !== undefined ? networkFacts(address) : {}),
    ...(family === 'ipv6' && address !== undefined ? { scope: address.scope } : {}),
    macaddress: facts.macs.get(route.interface) ?? '',
    mtu: facts.mtus.get(route.interface),
    type: 'ether',
  };
}

function interfaceFacts(facts: HostFacts, name: string): Record<string, unknown> {
  const addresses = facts.addresses.filter((one) => one.interface === name);
  const v4 = addresses.find((one) => one.family === 'ipv4');
  return {
    device: name,
    active: addresses.length > 0,
    macaddress: facts.macs.get(name) ?? '',
    mtu: facts.mtus.get(name),
    ...(v4 === undefined
      ? {}
      : { ipv4: { address: v4.address, prefix: String(v4.prefixLength), ...networkFacts(v4) } }),
    ipv6: addresses
      .filter((one) => one.family === 'ipv6')
      .map((one) => ({ address: one.address, prefix: String(one.prefixLength), scope: one.scope })),
  };
}

function networkFacts({ address, prefixLength }: HostAddress): Record<string, string> {
  const mask = prefixLength === 0 ? 0 : 0xffffffff << (32 - prefixLength);
  const bits = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  // Ansible gives no broadcast address for a /32 and for the loopback interface.
  const hasBroadcast = prefixLength < 32 && !address.startsWith('127.');
  return {
    netmask: dotted(mask),
    network: dotted(bits & mask),
    broadcast: hasBroadcast ? dotted(bits | ~mask) : '',
  };
}

function dotted(bits: number): string {
  return [24, 16, 8, 0].map((shift) => (bits >>> shift) & 255).join('.');
}

/** The local time of the host; only the keys that begin with `iso8601` are in UTC, as in Ansible. */
function dateFacts(facts: HostFacts): Record<string, unknown> {
  const iso = new Date(facts.clockS * 1000).toISOString().replace(/\.\d+Z$/, 'Z');
  const [, sign = '+', hours = '0', minutes = '0'] = /^([+-])(\d\d)(\d\d)$/.exec(facts.timezoneOffset) ?? [];
  const aheadS = (Number(hours) * 60 + Number(minutes)) * (sign === '-' ? -60 : 60);
  const local = new Date((facts.clockS + aheadS) * 1000);
  const text = local.toISOString();
  return {
    epoch: String(facts.clockS),
    epoch_int: String(facts.clockS),
    iso8601: iso,
    iso8601_micro: iso.replace('Z', '.000000Z'),
    iso8601_basic: `${text.slice(0, 19).replace(/[-:]/g, '')}000000`,
    iso8601_basic_short: text.slice(0, 19).replace(/[-:]/g, ''),
    date: text.slice(0, 10),
    time: text.slice(11, 19),
    year: text.slice(0, 4),
    month: text.slice(5, 7),
    day: text.slice(8, 10),
    hour: text.slice(11, 13),
    minute: text.slice(14, 16),
    second: text.slice(17, 19),
    weekday: weekdays[local.getUTCDay()],
    weekday_number: String(local.getUTCDay()),
    tz: facts.timezone,
    tz_offset: facts.timezoneOffset,
  };
}

const weekdays = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];

function commandLineFacts(line: string): Record<string, unknown> {
  return Object.fromEntries(
    line
      .split(/\s+/)
      .filter((word) => word !== '')
      .map((word) => {
        const equals = word.indexOf('=');
        return equals < 0 ? [word, true] : [word.slice(0, equals), word.slice(equals + 1)];
      }),
  );
}
