import type { TextContext } from '../../core/declare-error.ts';
import { noSpaceWords } from '../../core/system-failure.ts';
import {
  type AdvisedNode,
  damagedEtcdAdvice,
  memberFaults,
  newerFilesAdvice,
  restoreAdvice,
  unsetAddressVariables,
} from './recovery-advice.ts';

/** `full`: a member has raised the alarm NOSPACE. */
export type EtcdFault = 'damaged' | 'behind' | 'full';

/** What an agent logs after the servers have rejected the certificate of its missing Node. */
export const nodeRejected = /kubelet\.crt.*ContentLength=\d+ with Body length 0/;

/** The most likely cause of a line in the log of k3s. */
export interface LogCause {
  readonly line: RegExp;
  /** Short enough for the line that is shown while waiting. */
  readonly cause: string;
  readonly advice?: string;
  /** Makes an `advice` that depends on the node or its cluster. */
  readonly adviceOn?: (node: AdvisedNode, logged: string) => string;
  /** Replaces an `advice` that lists variables, once the one that caused the error is known. */
  readonly adviceFor?: (variable: string) => string;
  /** More about a cause that has no `advice`. */
  readonly remark?: string;
  /** The k3s setting to correct. */
  readonly setting?: string;
  /** k3s will exit for this reason at every start. */
  readonly final: boolean;
  /** The error may clear by itself, because another host is still starting, or a disk is being mounted. */
  readonly passes?: true;
  /** k3s repeats the error until a setting or the cluster changes. */
  readonly stays?: true;
  /** Earlier lines of the log have the details. */
  readonly isInLog?: true;
  /** No setting and no version is to blame. */
  readonly isOfDisk?: true;
  readonly etcdFault?: EtcdFault;
}

export const logCauses: readonly LogCause[] = [
  {
    line: /^fleet-guard: /,
    cause: "fleet's start guard protects the data of the cluster",
    advice: '`fleet status` names the way out',
    final: false,
    passes: true,
  },
  // Before the others, because k3s wraps these in the error of whichever part wrote first.
  {
    line: noSpaceWords,
    cause: 'the disk is full',
    final: true,
    isOfDisk: true,
  },
  {
    line: /^(?!.*\/sys\/).*(?:read-only file system|readonly database)/i,
    cause: 'a file system is read-only',
    final: true,
    isOfDisk: true,
  },
  {
    // k3s has checked its token before. A server that starts refuses every request for some seconds: "not authorized".
    line: /Waiting to retrieve etcd cluster member list/,
    cause: 'the server through which it joins is starting, or etcd has no quorum',
    final: false,
    passes: true,
  },
  {
    line: /bootstrap data already found and encrypted with different token/,
    cause: 'the token differs from the one that the cluster was created with',
    setting: 'token',
    final: true,
  },
  {
    line: /invalid downgrade; server version is lower/,
    cause: 'a newer minor version of etcd has written its database',
    advice:
      'run `fleet up` with the newer k3s_version, which keeps the data. To go back to a snapshot and lose all later changes, use fleet rollback',
    final: true,
  },
  {
    line: /token is required to join/,
    cause: 'it has no token to join the cluster with',
    advice: 'fleet up writes it',
    final: true,
  },
  {
    line: /tombstone file has been detected but --server is empty/,
    cause: 'its Node was deleted, which removed it from etcd',
    adviceOn: ({ otherMembers }) =>
      otherMembers.length > 0
        ? '`fleet up` lets it join again'
        : `add the other servers of its cluster to the inventory. If they are lost, ${restoreAdvice}`,
    final: true,
  },
  {
    line: /newer than datastore/,
    cause:
      'its disk has newer CAs, passwords or encryption settings than the database, as after a restore, a change of agent-token or an edit',
    adviceOn: newerFilesAdvice,
    final: true,
  },
  {
    // Before the causes for an external database: k3s repeats this too after "Failed to ping database connection".
    line: /database disk image is malformed|file is (?:encrypted or is )?not a database|malformed database schema/,
    cause: 'its SQLite database is damaged',
    advice: `${restoreAdvice}. Without a snapshot, try the .recover command of sqlite3 on a copy of server/db`,
    final: true,
    stays: true,
  },
  {
    // The panics of etcd omit the error, which is in an earlier line.
    line: /wal(?:pb)?: crc mismatch|snap: crc mismatch|failed to recover v3 backend from snapshot|panic: failed to open database|failed to read consistent index|failed to open database.*(?:invalid database|checksum error)/,
    cause: memberFaults.damaged,
    adviceOn: damagedEtcdAdvice,
    etcdFault: 'damaged',
    final: true,
  },
  {
    line: /tocommit\(\d+\) is out of range/,
    cause: memberFaults.behind,
    adviceOn: damagedEtcdAdvice,
    etcdFault: 'behind',
    final: true,
  },
  {
    // The other members disarm their alarms when they start.
    line: /mvcc: database space exceeded/,
    cause: 'etcd has reached its quota and raised the alarm NOSPACE',
    advice: 'raise quota-backend-bytes in etcd-arg, and run `fleet up`',
    etcdFault: 'full',
    final: false,
    passes: true,
  },
  {
    line: /exec: "k3s-(?:server|agent)": executable file not found/,
    cause: 'the data directory is on a file system that is mounted noexec',
    advice: 'fleet check names the mount',
    final: true,
  },
  {
    line: /does not have a correct global unicast ip|unable to find interface/,
    cause: 'the interface in flannel-iface is missing, is down, or does not have exactly one address',
    advice: 'fleet check lists the interfaces',
    setting: 'flannel-iface',
    final: true,
  },
  {
    line: /failed to find interface with specified node ip/,
    cause: 'its Node still has the former address of the host',
    remark: 'the cloud controller of a running server updates that within a minute',
    final: false,
    passes: true,
  },
  {
    line: /default runtime \S+ was not found/,
    cause: 'the program of default-runtime is not installed',
    advice: 'fleet check names it',
    setting: 'default-runtime',
    final: true,
  },
  {
    line: /invalid kernel flag/,
    cause: 'protect-kernel-defaults is set, and a kernel parameter differs',
    advice: 'fleet check names them all',
    setting: 'protect-kernel-defaults',
    final: true,
  },
  {
    line: /open \/dev\/kmsg/,
    cause: 'the host is a container without /dev/kmsg',
    advice: 'see fleet explain kmsg',
    final: true,
  },
  {
    line: /critical configuration value mismatch/,
    cause: 'a setting that all servers must share differs on this one',
    remark: 'the log names it',
    final: true,
    isInLog: true,
  },
  {
    line: /password authentication failed|Access denied for user|invalid user ID or password/i,
    cause: 'the database refuses the user or the password in datastore-endpoint',
    setting: 'datastore-endpoint',
    final: true,
    stays: true,
  },
  {
    line: /failed to ping (?:database )?connection/i,
    cause: 'the database in datastore-endpoint does not answer',
    advice: 'check its address, firewalls, and that it runs',
    setting: 'datastore-endpoint',
    final: false,
    stays: true,
  },
  {
    line: /snapshotter cannot be enabled/,
    cause: 'the file system of the data directory does not support the snapshotter',
    adviceOn: ({ setting }) =>
      setting('snapshotter') === undefined
        ? 'set snapshotter: native, or fuse-overlayfs, in server_config_yaml and agent_config_yaml'
        : `change snapshotter to ${['native', 'fuse-overlayfs'].filter((one) => one !== setting('snapshotter')).join(' or ')}`,
    setting: 'snapshotter',
    final: false,
    stays: true,
  },
  {
    line: /creating storage endpoint/,
    cause: 'the database in datastore-endpoint does not answer, or returns a response that k3s cannot use',
    setting: 'datastore-endpoint',
    final: false,
  },
  {
    line: /Node password rejected|duplicate hostname/i,
    cause: 'another node has the same host name, or this machine was reinstalled',
    // Deleting the Node would also delete its pods, its labels and its etcd member.
    adviceOn: ({ name = 'NODE' }) =>
      `if another machine is the node ${name}, give this host another name. Otherwise on a server run \`sudo k3s kubectl delete secret -n kube-system ${name}.node-password.k3s\`, which keeps the Node`,
    final: false,
    stays: true,
  },
  {
    line: /duplicate node name found/,
    cause: 'an old Node with this name is still an etcd member',
    adviceOn: ({ name = 'NODE' }) =>
      `if another machine is the node ${name}, give this host another name. Otherwise run \`fleet recover\`, which keeps the Node and the volumes`,
    final: true,
  },
  {
    line: /flag provided but not defined|unknown flag|unknown shorthand flag|unrecognized feature gate|invalid (?:flag use|CIDR|configuration)|unable to parse|(?:^|\s)yaml:/i,
    cause: 'k3s does not understand its config or arguments',
    advice: 'check server_config_yaml, agent_config_yaml, extra_server_args and extra_agent_args',
    adviceFor: (variable) => `check ${variable}`,
    final: true,
  },
  {
    line: /certificate has expired or is not yet valid|certificate is not valid yet|current time .* is (?:before|after)/i,
    cause: 'the clock of this host or of the server is wrong, or the certificates have expired',
    advice:
      'fleet check compares the clocks, and fleet certs shows the dates. fleet up and fleet restart renew expired certificates other than CAs, and write the kubeconfigs',
    final: false,
  },
  {
    line: /bind: address already in use/i,
    cause: 'another program uses a port that k3s needs',
    advice: 'fleet check names it',
    // After a kill, the old k3s can keep the port for a moment.
    final: false,
  },
  {
    line: /failed to find memory cgroup/i,
    cause: 'the kernel has no memory cgroups',
    advice: 'add cgroup_enable=memory to its command line, and reboot',
    final: true,
  },
  {
    line: /no default routes? found/i,
    cause: 'the host has no default route, from which k3s takes its address',
    adviceOn: (node) => {
      const unset = unsetAddressVariables(node);
      return unset === undefined ? 'add one' : `add one, or set ${unset}`;
    },
    final: true,
  },
  {
    line: /running with swap on is not supported/i,
    cause: 'swap is on',
    // k3s itself sets failSwapOn to false.
    advice: 'take fail-swap-on (failSwapOn) out of the settings of the kubelet, or switch swap off',
    setting: 'fail-swap-on',
    final: true,
  },
  {
    line: /(CA hash|certificate signed by unknown authority|x509|token CA hash does not match)/i,
    cause: 'the CA of the server is not the one in the token',
    remark: 'the token or the address belongs to another cluster',
    final: false,
    stays: true,
  },
  {
    line: nodeRejected,
    cause: 'its Node is missing, so the servers reject its certificate',
    advice: 'fleet up, with the servers in the inventory, lets it join again',
    final: false,
  },
  {
    line: /(not authorized|401 Unauthorized|invalid token)/i,
    cause: 'the token is wrong',
    setting: 'token',
    final: false,
    stays: true,
  },
  {
    line: /Failed to validate connection to cluster|^failed to get CA certs/,
    cause: 'the API of the cluster does not answer or refuses the token',
    remark: 'check api_endpoint, the firewall for its port, and the token',
    final: false,
  },
  {
    line: /too many learner members/,
    cause: 'another server is joining',
    remark: 'etcd accepts one new member at a time',
    final: false,
    passes: true,
  },
  {
    line: /connection refused|i\/o timeout|no route to host/i,
    cause: 'the other host does not answer',
    advice: 'check addresses and firewalls, and that the servers are running',
    final: false,
    passes: true,
  },
];

export function causeOf(line: string): LogCause | undefined {
  return logCauses.find((known) => known.line.test(line));
}

/** A cause with its advice or remark. */
export function causeText(
  { cause, advice, adviceFor, remark }: LogCause,
  { variable }: TextContext = {},
): string {
  if (adviceFor !== undefined && variable !== undefined) return `${cause}: ${adviceFor(variable)}`;
  if (advice !== undefined) return `${cause}: ${advice}`;
  return remark === undefined ? cause : `${cause}; ${remark}`;
}
