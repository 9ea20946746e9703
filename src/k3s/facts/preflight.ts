import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { kept } from '../../core/once-per.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** A port in use, and the program that uses it if known. */
export interface Listener {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  readonly program: string;
  /** Set unless it listens on all addresses: only on loopback, only on other addresses, or on some of both. */
  readonly boundTo?: 'loopback' | 'external' | 'both';
}

/**
 * All TCP and UDP ports that other programs than k3s use. A stopped k3s leaves the devices of flannel, whose ports the kernel keeps
 * open, and its pods, some of which use the network of the host. These are left out.
 * Source: /proc/net/tcp, tcp6, udp and udp6, the cgroups and sockets of processes; the programs' names from `ss` where it is
 * there.
 */
export const listenersBesideK3s: Fact<readonly Listener[]> = {
  key: 'port:listeners-beside-k3s',
  volatile: true,
  sh: sh`set --
for group in $(grep -l 'kubepods\\|/k3s\\.service\\|/k3s-agent\\.service\\|/k3s-node\\.service' /proc/[0-9]*/cgroup 2>/dev/null); do set -- "$@" "\${group%cgroup}fd"; done
sockets=; [ $# = 0 ] || sockets=$(ls -l "$@" 2>/dev/null | sed -n 's/.*socket:\\[\\([0-9]*\\)\\]$/\\1/p')
strangers() {
  if [ -z "$sockets" ]; then cat; return; fi
  awk -v sockets="$(echo $sockets)" 'BEGIN { n = split(sockets, all, " "); for (i = 1; i <= n; i++) own[all[i]] = 1 } !($10 in own)'
}
grep -h ' 0A ' /proc/net/tcp /proc/net/tcp6 2>/dev/null | strangers; echo =
own=none
for device in /sys/class/net/flannel*; do
  # 8472 for VXLAN; 51820 and 51821 for WireGuard
  case $device in *wg*) own="$own|CA6C|CA6D" ;; *.1) own="$own|2118" ;; esac
done
grep -h ' 07 ' /proc/net/udp /proc/net/udp6 2>/dev/null | grep -Ev "^ *[0-9]+: [0-9A-F]+:($own) " | strangers; echo =
if command -v ss >/dev/null 2>&1; then ss -Hltunp 2>/dev/null; fi; true`,
  parse: ({ stdout }) => parseListeners(stdout),
};

/** Empty if systemd runs k3s, whose ports are then known to be free. */
export const listeners: Fact<readonly Listener[]> = {
  ...listenersBesideK3s,
  key: 'port:listeners',
  sh: sh`for unit in k3s k3s-agent k3s-node; do if [ -L "/run/systemd/units/invocation:$unit.service" ]; then exit 0; fi; done
${listenersBesideK3s.sh}`,
};

export function parseListeners(stdout: string): readonly Listener[] {
  const [tcp = '', udp = '', ssOutput = ''] = stdout.split(/^=$/m);
  const programs = new Map<string, string>();
  // tcp LISTEN 0 4096 *:6443 *:* users:(("nginx",pid=1,fd=3))
  for (const [, protocol, port, program] of ssOutput.matchAll(
    /^(tcp|udp)\s+(?:LISTEN|UNCONN)\s+\d+\s+\d+\s+\S*:(\d+)\s+\S+\s+users:\(\("([^"]+)"/gm,
  ))
    programs.set(`${protocol} ${port}`, program ?? '');
  const portsOf = (protocol: 'tcp' | 'udp', table: string, waiting: string): readonly Listener[] => {
    //   0: 00000000:192B 00000000:0000 0A …
    const row = new RegExp(`^\\s*\\d+: ([0-9A-F]+):([0-9A-F]{4}) [0-9A-F]+:[0-9A-F]{4} ${waiting} `, 'gm');
    const addresses = new Map<number, string[]>();
    for (const [, address = '', hex = ''] of table.matchAll(row))
      kept(addresses, Number.parseInt(hex, 16), () => []).push(address);
    return [...addresses]
      .sort(([one], [other]) => one - other)
      .map(([port, bound]) => ({
        protocol,
        port,
        program: programs.get(`${protocol} ${port}`) ?? '',
        ...bindingOf(bound),
      }));
  };
  return [...portsOf('tcp', tcp, '0A'), ...portsOf('udp', udp, '07')];
}

/** @param addresses as in /proc/net/tcp: hexadecimal, in little-endian words of 32 bits */
function bindingOf(addresses: readonly string[]): Pick<Listener, 'boundTo'> {
  if (addresses.some((address) => /^0+$/.test(address))) return {};
  const local = addresses.filter((address) => /^(?:(?:0{16}FFFF0000)?.{6}7F|0{24}01000000)$/.test(address));
  if (local.length === 0) return { boundTo: 'external' };
  return { boundTo: local.length === addresses.length ? 'loopback' : 'both' };
}

/** The proxy settings of a host. */
export interface HostProxy {
  readonly isSet: boolean;
  /** From NO_PROXY. */
  readonly spared: readonly string[];
}

/** The install script copies these settings into the environment of k3s. The proxy's address is not read, because it can have a password. Source: the environment of root. */
export const hostProxy: Fact<HostProxy> = {
  key: 'host:proxy',
  sh: sh`for list in "\${NO_PROXY-}" "\${no_proxy-}"; do [ -z "$list" ] || echo "spared $list"; done
for proxy in "\${HTTP_PROXY-}" "\${http_proxy-}" "\${HTTPS_PROXY-}" "\${https_proxy-}"; do [ -z "$proxy" ] || echo 'set '; done`,
  parse: ({ stdout }) => ({
    isSet: /^set $/m.test(stdout),
    spared: linesOf(stdout, 'spared')
      .flatMap((line) => line.split(','))
      .map((word) => word.trim())
      .filter((word) => word !== ''),
  }),
};

/** Whether /usr is read-only, so that new packages need a reboot: MicroOS, SLE Micro, Flatcar. */
export const readOnlySystem: Fact<boolean> = {
  key: 'host:read-only-system',
  sh: sh`if [ -w /usr ]; then echo no; else echo yes; fi`,
  parse: ({ stdout }) => stdout.trim() === 'yes',
};

/** Other Kubernetes distributions on a host, and the cluster of an installed k3s agent. */
export interface OtherKubernetes {
  /** `kubeadm`, `rke2`, `k0s`, `microk8s`. */
  readonly found: readonly string[];
  /** Distributions that have left files, but whose systemd services neither run nor start at boot. */
  readonly unused?: readonly string[];
  /** K3S_URL of an agent that is installed. */
  readonly follows: string | undefined;
}

/** Source: the state directories of the other distributions, and the environment file of the k3s agent. */
export const otherKubernetes: Fact<OtherKubernetes> = {
  key: 'k3s:others',
  sh: sh`distribution() {
  [ -e "$2" ] || return 0
  name=$1; shift 2; state=found
  if [ -d /run/systemd/system ]; then
    state=unused
    for unit; do
      case $(systemctl is-active "$unit" 2> /dev/null) in inactive | failed | unknown) ;; *) state=found ;; esac
      if systemctl is-enabled --quiet "$unit" 2> /dev/null; then state=found; fi
    done
  fi
  echo "$state $name"
}
distribution kubeadm /etc/kubernetes/kubelet.conf kubelet
distribution rke2 /var/lib/rancher/rke2 rke2-server rke2-agent
distribution k0s /var/lib/k0s k0scontroller k0sworker
distribution microk8s /var/snap/microk8s/current snap.microk8s.daemon-kubelite snap.microk8s.daemon-containerd
for file in /etc/systemd/system/k3s-agent.service.env /etc/rancher/k3s/k3s-agent.env; do
  if [ -r "$file" ]; then sed -n 's/^K3S_URL=/follows /p' "$file"; fi
done; true`,
  parse: ({ stdout }) => ({
    found: linesOf(stdout, 'found'),
    unused: linesOf(stdout, 'unused'),
    follows: /^follows ["']?(\S+?)["']?$/m.exec(stdout)?.[1],
  }),
};
