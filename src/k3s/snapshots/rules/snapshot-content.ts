import { createHash } from 'node:crypto';
import type { Secret } from '../../../core/secrets/secret.ts';
import { etcdMinorOf } from '../../rules/etcd-path.ts';
import { passwordOf } from '../../rules/membership.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../../rules/version.ts';
import { isSqliteSnapshot } from './sqlite-snapshot.ts';

/**
 * What the bytes of a snapshot show about its cluster. k3s records no version with a snapshot, but etcd and SQLite store Node objects
 * uncompressed, so this works for every snapshot, whoever has saved or renamed it.
 */
export interface SnapshotContent {
  /** The newest version of k3s that a node was running. */
  readonly version: K3sVersion | undefined;
  /** Of etcd's cluster version: 6 for 3.6. */
  readonly etcdMinor: number | undefined;
  /** Includes deleted Nodes whose pages the database has not reused yet. */
  readonly nodes: readonly string[];
  /** See `bootstrapKey`. The keys of earlier tokens may be among them. */
  readonly bootstrapKeys: readonly string[];
}

/**
 * k3s stores the cluster's CAs and encryption keys in the database, encrypted with the token. The database key is a prefix of the
 * token's sha256.
 */
export function bootstrapKey(token: Secret | string): string {
  return `/bootstrap/${createHash('sha256').update(passwordOf(token)).digest('hex').slice(0, 12)}`;
}

const binary = '[^ -~]';
const release = 'v1[.][0-9]+[.][-.0-9a-z]+[+]k3s[0-9]+';

/**
 * Matches the fragments that `contentIn` reads, as an expression of both grep -E and JavaScript. A Node is protobuf, or JSON with
 * `--storage-media-type`. Source: NodeStatus in core/v1/generated.proto of Kubernetes.
 */
export const fragmentPattern = [
  `Ready${binary}{2}(True|False|Unknown)${binary}{8}`,
  `Hostname${binary}.[-.0-9a-z]+`,
  `:${binary}${release}B`,
  '"(k3s.io/hostname|lastHeartbeatTime|kubeletVersion)":"[-+.:0-9A-Za-z]+"',
  'clusterVersion3[.][0-9]+[.]0',
  '/bootstrap/[0-9a-f]{12}',
].join('|');

/** The fields of one revision of a Node. SQLite may split a revision across pages, so some can be missing. */
interface NodeStatus {
  readonly name?: string;
  readonly heartbeatS?: number;
  readonly version?: K3sVersion | undefined;
}

/** A kubelet posts its status every five minutes. */
const runningWithinS = 600;

/** @param fragments in the order of the file, with one character for each byte */
export function contentIn(fragments: readonly string[]): SnapshotContent {
  const inProtobuf = statusesIn(fragments.map(protobufField));
  // Beside protobuf, JSON belongs to custom resources that describe the nodes of other clusters.
  const statuses = inProtobuf.length > 0 ? inProtobuf : statusesIn(fragments.map(jsonField));
  const etcdMinors = fragments.flatMap((one) => /^clusterVersion3\.(\d+)/.exec(one)?.[1] ?? []).map(Number);
  return {
    version: runningVersions(statuses).toSorted(compareVersions).at(-1),
    etcdMinor: etcdMinors.toSorted((a, b) => a - b).at(-1),
    nodes: [...new Set(statuses.flatMap(({ name }) => name ?? []))].sort(),
    bootstrapKeys: [...new Set(fragments.filter((one) => one.startsWith('/bootstrap/')))],
  };
}

function protobufField(fragment: string): NodeStatus {
  if (fragment.startsWith(':')) return { version: parseVersion(fragment.slice(2, -1)) };
  if (fragment.startsWith('Hostname\x12')) {
    const length = fragment.charCodeAt(9);
    return fragment.length < 10 + length ? {} : { name: fragment.slice(10, 10 + length) };
  }
  if (fragment.slice(-8, -5) !== '\x1a\x08\x08') return {};
  const varint = Buffer.from(fragment.slice(-5), 'latin1');
  return { heartbeatS: varint.reduceRight((sum, byte) => sum * 128 + (byte % 128), 0) };
}

function jsonField(fragment: string): NodeStatus {
  const [, key, , value = ''] = fragment.split('"');
  if (key === 'kubeletVersion') return { version: parseVersion(value) };
  if (key === 'lastHeartbeatTime') return { heartbeatS: Date.parse(value) / 1000 };
  return key === 'k3s.io/hostname' ? { name: value } : {};
}

/** The version is the last of these fields in a Node. */
function statusesIn(fields: readonly NodeStatus[]): readonly NodeStatus[] {
  const statuses: NodeStatus[] = [];
  let status: NodeStatus = {};
  for (const field of fields) {
    status = { ...status, ...field };
    if (status.version === undefined) continue;
    statuses.push(status);
    status = {};
  }
  return statuses;
}

/** Old revisions stay in the file, so a version does not count if its nodes have since reported another one, or stopped reporting. */
function runningVersions(statuses: readonly NodeStatus[]): readonly K3sVersion[] {
  const dated = statuses
    .flatMap(({ name, heartbeatS, version }) =>
      name && heartbeatS && version ? { name, heartbeatS, version } : [],
    )
    .sort((a, b) => a.heartbeatS - b.heartbeatS || compareVersions(a.version, b.version));
  const savedAtS = dated.at(-1)?.heartbeatS ?? 0;
  const latest = [...new Map(dated.map((one) => [one.name, one])).values()];
  const datedVersions = new Set(dated.map(({ version }) => version.text));
  return [
    ...latest.filter(({ heartbeatS }) => savedAtS - heartbeatS <= runningWithinS),
    ...statuses.filter(({ version }) => !datedVersions.has(version?.text ?? '')),
  ].flatMap(({ version }) => version ?? []);
}

/** The component of which a newer minor version than in `release` has written the snapshot. */
export function newerComponent(
  { version, etcdMinor = 0 }: Pick<SnapshotContent, 'version' | 'etcdMinor'>,
  release: K3sVersion,
): 'k3s' | 'etcd' | undefined {
  if (version !== undefined && version.minor > release.minor) return 'k3s';
  // fleet does not know the etcd of later releases.
  if (version !== undefined && compareVersions(version, release) <= 0) return undefined;
  return etcdMinor > etcdMinorOf(release) ? 'etcd' : undefined;
}

/** A snapshot that was read to its end. */
export interface InspectedSnapshot extends SnapshotContent {
  /** The pages of a SQLite snapshot on the control node are only checked when a server unpacks it. */
  readonly isDamaged: boolean;
}

/** Whether a SQLite snapshot has no cluster: k3s stores its CAs at the first start. */
export function isEmptied(name: string, { bootstrapKeys }: SnapshotContent): boolean {
  return isSqliteSnapshot(name) && bootstrapKeys.length === 0;
}
