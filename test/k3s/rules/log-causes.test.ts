import { describe, expect, it } from 'vitest';
import { causeOf, causeText, logCauses } from '../../../src/k3s/rules/log-causes.ts';

/** Lines as k3s logs them, from its issue threads; what they are about, and whether waiting can help. */
const lines: readonly (readonly [line: string, cause: RegExp, final: boolean])[] = [
  ['fleet-guard: the database in /data/server/db is missing', /start guard/, false],
  [
    'Waiting to retrieve agent configuration; server is not ready: /var/lib/rancher/k3s/agent/serving-kubelet.crt: Post "https://127.0.0.1:6444/v1-k3s/serving-kubelet.crt": http: ContentLength=189 with Body length 0',
    /Node is missing/,
    false,
  ],
  [
    'Waiting to retrieve etcd cluster member list: failed to get MemberList from server: not authorized',
    /is starting/,
    false,
  ],
  [
    'starting kubernetes: preparing server: bootstrap data already found and encrypted with different token',
    /token differs/,
    true,
  ],
  [
    "Node password rejected, duplicate hostname or contents of '/etc/rancher/node/password' may not match server node-passwd entry, try enabling a unique node name with the --with-node-id flag",
    /same host name/,
    false,
  ],
  [
    'panic: invalid downgrade; server version is lower than determined cluster version',
    /fleet rollback/,
    true,
  ],
  [
    'preparing server: failed to bootstrap cluster data: token is required to join a cluster',
    /fleet up writes it/,
    true,
  ],
  [
    'tombstone file has been detected but --server is empty: backup and delete server/db to create a new cluster, or set --server to rejoin the cluster',
    /removed it from etcd/,
    true,
  ],
  ['panic: tocommit(1155) is out of range [lastIndex(1080)]', /put back/, true],
  ['failed to save bootstrap data: etcdserver: mvcc: database space exceeded', /NOSPACE/, false],
  ['error getting node subnet: failed to find interface with specified node ip', /former address/, false],
  ['/var/lib/rancher/k3s/server/tls/server-ca.crt newer than datastore', /after a restore/, true],
  [
    'failed to validate server configuration: critical configuration value mismatch between servers',
    /all servers must share/,
    true,
  ],
  [
    'Failed to ping database connection: failed to connect to `user=u database=db`: 127.0.0.1:1 (127.0.0.1): dial error: dial tcp 127.0.0.1:1: connect: connection refused',
    /datastore-endpoint does not answer/,
    false,
  ],
  [
    'Waiting to retrieve agent configuration; server is not ready: "overlayfs" snapshotter cannot be enabled for "/var/lib/rancher/k3s/agent/containerd", try using "fuse-overlayfs" or "native"',
    /does not support the snapshotter/,
    false,
  ],
  ...[
    'preparing server: creating storage endpoint: failed to create driver for default endpoint: setup db: file is not a database',
    'preparing server: failed to bootstrap cluster data: database disk image is malformed',
  ].map((line): [string, RegExp, boolean] => [
    line,
    /SQLite database is damaged.*fleet snapshot restore/,
    true,
  ]),
  ['failed to start etcd: walpb: crc mismatch', /etcd data is damaged/, true],
  [
    'failed to create temporary datastore client: panic: failed to open database',
    /etcd data is damaged/,
    true,
  ],
  ['exec: "k3s-server": executable file not found in $PATH', /noexec/, true],
  [
    'interface ens18 does not have a correct global unicast ip: no such network interface',
    /flannel-iface/,
    true,
  ],
  ['default runtime nvidia was not found', /default-runtime/, true],
  [
    'kubelet exited: invalid kernel flag: vm/overcommit_memory, expected value: 1, actual value: 0',
    /protect-kernel/,
    true,
  ],
  ['failed to create kubelet: open /dev/kmsg: no such file or directory', /fleet explain kmsg/, true],
  ['apiserver exited: unrecognized feature gate: Bogus', /extra_server_args/, true],
  ['invalid cluster-cidr 10.42.0.0: invalid CIDR address: 10.42.0.0', /config/, true],
  ['ETCD join failed: duplicate node name found, please use a unique name for this node', /old Node/, true],
  ...[
    'preparing server: creating storage endpoint: building kine: pq: password authentication failed for user "k3s"',
    "preparing server: creating storage endpoint: building kine: Error 1045 (28000): Access denied for user 'k3s'@'10.0.0.1' (using password: YES)",
  ].map((line): [string, RegExp, boolean] => [line, /the database refuses the user or the password/, true]),
  [
    'preparing server: creating storage endpoint: building kine: dial tcp 10.0.0.5:5432: connect: connection refused',
    /database in datastore-endpoint does not answer/,
    false,
  ],
  ['flag provided but not defined: -flanel-backend', /arguments/, true],
  ['failed to get CA certs: Get "https://127.0.0.1:6444/cacerts": EOF', /api_endpoint/, false],
  ['yaml: line 3: mapping values are not allowed in this context', /config/, true],
  [
    'Failed to validate connection to cluster at https://10.0.0.1:6443: failed to get CA certs: Get "https://10.0.0.1:6443/cacerts": dial tcp 10.0.0.1:6443: connect: connection refused',
    /api_endpoint/,
    false,
  ],
  [
    'Failed to validate connection to cluster at https://10.0.0.1:6443: token CA hash does not match the Cluster CA certificate hash',
    /CA of the server/,
    false,
  ],
  ['https://127.0.0.1:6444/v1-k3s/readyz: 401 Unauthorized', /token is wrong/, false],
  [
    'Waiting for other members to finish joining etcd cluster: etcdserver: too many learner members in cluster',
    /one new member at a time/,
    false,
  ],
  [
    'Failed to validate connection to cluster at https://10.0.0.1:6443: failed to get CA certs: tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time 2021-03-01T10:00:00Z is before 2025-06-01T09:00:00Z',
    /clock/,
    false,
  ],
  ['listen tcp 0.0.0.0:6443: bind: address already in use', /fleet check names it/, false],
  ['failed to find memory cgroup (v2)', /memory cgroups/, true],
  [
    'unable to select an IP from default routes: no default routes found in "/proc/net/route"',
    /default route/,
    true,
  ],
  ['command failed: running with swap on is not supported, please disable swap', /swap is on/, true],
  ['dial tcp 10.0.0.1:2379: connect: no route to host', /does not answer/, false],
  ['write /var/lib/rancher/k3s/agent: no space left on device', /disk is full/, true],
  ['open /var/lib/rancher/k3s/data/.lock: read-only file system', /is read-only/, true],
];

describe('what a log line means', () => {
  it.each(lines)('%s', (line, cause, final) => {
    const known = causeOf(line);
    expect(known && causeText(known)).toMatch(cause);
    expect(known?.final).toBe(final);
  });

  it.each([
    '',
    'Running kube-apiserver',
    'k3s is up and running',
    'open /etc/rancher/k3s/k3s.yaml: permission denied',
    'Waiting for control-plane node s1 startup',
  ])('%j points to nothing', (line) => {
    expect(causeOf(line)).toBeUndefined();
  });

  it('is tried with a line of each kind that is known', () => {
    expect(logCauses.filter((known) => !lines.some(([line]) => causeOf(line) === known))).toEqual([]);
  });
});
