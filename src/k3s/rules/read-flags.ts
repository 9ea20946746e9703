import { allSettings } from './flag-names.ts';

/** Flags without a value: `--cluster-init`, `--cluster-init=false`. @see https://docs.k3s.io/cli/server and https://docs.k3s.io/cli/agent */
export const switches: ReadonlySet<string> = new Set(
  `alsologtostderr cluster-init cluster-reset debug disable-agent disable-apiserver disable-apiserver-lb
disable-cloud-controller disable-controller-manager disable-default-registry-endpoint disable-etcd
disable-helm-controller disable-kube-proxy disable-network-policy disable-scheduler docker embedded-registry enable-pprof
etcd-disable-snapshots etcd-expose-metrics etcd-s3 etcd-s3-insecure etcd-s3-skip-ssl-verify etcd-snapshot-compress
flannel-external-ip flannel-ipv6-masq kine-tls nonroot-devices prefer-bundled-bin protect-kernel-defaults rootless
secrets-encryption selinux supervisor-metrics tls-san-security with-node-id disable-selinux no-flannel`.split(
    /\s+/,
  ),
);

/** The long names of short flags. */
const longNames: Readonly<Record<string, string>> = {
  c: 'config',
  d: 'data-dir',
  i: 'node-ip',
  l: 'log',
  o: 'write-kubeconfig',
  s: 'server',
  t: 'token',
};

export function longName(name: string): string {
  return Object.hasOwn(longNames, name) ? (longNames[name] ?? name) : name;
}

/** One flag among the arguments of k3s. */
export interface ReadFlag {
  /** The long name. */
  readonly name: string;
  /** `true` for a switch without a value; empty if nothing follows a flag that needs a value. */
  readonly value: string;
  /** The indexes of the flag and of its value among the arguments. */
  readonly at: number;
  readonly valueAt: number;
}

export interface ReadFlags {
  readonly flags: readonly ReadFlag[];
  /** The arguments that k3s ignores: the first word that is neither a flag nor its value, and everything after it. */
  readonly ignored: readonly string[];
}

/** Reads the arguments after `k3s server` or `k3s agent` like Go's flag package: `-name` and `--name`, with `=value` or the next word. */
export function readFlags(args: readonly string[]): ReadFlags {
  const flags: ReadFlag[] = [];
  for (let at = 0; at < args.length; at += 1) {
    const match = /^--?([^-=][^=]*)(?:=([\s\S]*))?$/.exec(args[at] ?? '');
    if (match?.[1] === undefined) return { flags, ignored: args.slice(at) };
    const name = longName(match[1]);
    if (match[2] !== undefined) flags.push({ name, value: match[2], at, valueAt: at });
    else if (isSwitch(name, args[at + 1])) flags.push({ name, value: 'true', at, valueAt: at });
    else flags.push({ name, value: args[at + 1] ?? '', at, valueAt: ++at });
  }
  return { flags, ignored: [] };
}

/** An unknown flag, as of a newer release, must not swallow the flag after it. */
function isSwitch(name: string, next: string | undefined): boolean {
  if (allSettings.has(name)) return switches.has(name);
  return next === undefined || next.startsWith('--') || allSettings.has(/^-([^=]+)/.exec(next)?.[1] ?? '');
}
