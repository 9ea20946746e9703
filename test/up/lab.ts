/** Fake nodes with a fleet command line for them, and functions that read the state of the cluster as a user would. */

import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { scheduledUnit } from '../../src/k3s/snapshots/facts/snapshot-schedule.ts';
import { type CommandResult, runCommand } from '../fleet/docker.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import { provideProgram } from '../fleet/machine.ts';
import { type FakeFleet, type FakeNode, type NodesWanted, startNodes } from '../fleet/nodes.ts';
import { apiAccess, askApi } from './api-client.ts';
import { FleetCli } from './fleet-cli.ts';

/** Nodes, and the command line that manages them. */
export interface Lab extends AsyncDisposable {
  readonly nodes: FakeFleet;
  readonly cli: FleetCli;
  stop(): Promise<void>;
}

/** Fresh nodes whose inventory installs k3s from a folder: no network is needed. */
export async function startLab(desired: NodesWanted): Promise<Lab> {
  const artifacts = await k3sArtifacts();
  const airgap = await airgapFolder(artifacts, defaultK3sVersion);
  const nodes = await startNodes({ ...desired, vars: { airgap_dir: airgap, ...desired.vars } });
  try {
    const cli = await FleetCli.make(nodes.directory, nodes.inventoryPath);
    const stop = (): Promise<void> => nodes.stop();
    return { nodes, cli, stop, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await nodes.stop();
    throw error;
  }
}

/** Runs a command on a node as root, without fleet. @throws if it fails */
export async function on(lab: Pick<Lab, 'nodes'>, node: FakeNode | string, script: string): Promise<string> {
  const target = typeof node === 'string' ? lab.nodes.node(node) : node;
  const { stdout, stderr, code } = await lab.nodes.exec(target, script);
  if (code !== 0) throw new Error(`on ${target.name}: ${script}\nexit ${code}: ${stderr}${stdout}`);
  return stdout.trimEnd();
}

/** Runs a command. @throws unless the sshd of each of these nodes has logged one login meanwhile, and that of any other at most one */
export async function withOneLogin<Result>(
  lab: Pick<Lab, 'nodes'>,
  names: readonly string[],
  command: () => Promise<Result>,
): Promise<Result> {
  const script = `journalctl --sync; journalctl -q -o cat -t sshd -t sshd-session | grep -c '^Accepted ' || true`;
  const { nodes } = lab.nodes;
  const counted = () => Promise.all(nodes.map(async (node) => Number(await on(lab, node, script))));
  const before = await counted();
  const result = await command();
  const after = await counted();
  for (const [index, { name }] of nodes.entries()) {
    const logins = (after[index] ?? 0) - (before[index] ?? 0);
    if (logins > 1 || (logins === 0 && names.includes(name))) throw new Error(`${logins} logins on ${name}`);
  }
  return result;
}

/**
 * Restarts k3s on each server, without fleet. k3s compares its files with the datastore only when it starts, so a change can break the
 * start after the one that applied it.
 * @throws if a server does not start
 */
export async function restartServers(
  lab: Pick<Lab, 'nodes'>,
  servers: readonly (FakeNode | string)[] = lab.nodes.servers,
): Promise<void> {
  for (const server of servers)
    await on(lab, server, 'timeout 120 systemctl restart k3s || { journalctl -u k3s -n 20 -o cat; exit 1; }');
}

/** The token that fleet has left for the inventory. @throws unless there is exactly one */
export async function notedToken({ cli }: Pick<Lab, 'cli'>): Promise<string> {
  const folder = path.join(cli.folder, '.fleet');
  const [name = '', ...more] = (await readdir(folder)).filter((each) => each.endsWith('.token'));
  if (name === '' || more.length > 0) throw new Error(`${folder} has not one token: ${[name, ...more]}`);
  return (await readFile(path.join(folder, name), 'utf8')).trim();
}

/** Blocks commands of a node that run `waitAtDoor`, until the test opens it. */
export interface Door {
  open(): Promise<void>;
}

const door = '/run/door';
/** Shell code that waits until the node's door is open. A door that is removed between the two commands counts as open. */
export const waitAtDoor = `[ ! -p ${door} ] || read -r _ < ${door} || true`;

/** Creates the door of a node, closed. A node has at most one. */
export async function doorOn(lab: Pick<Lab, 'nodes'>, node: FakeNode | string): Promise<Door> {
  await on(lab, node, `mkfifo ${door}`);
  // Opened for reading too, because opening a pipe only for writing blocks until it has a reader.
  return { open: async () => void (await on(lab, node, `exec 3<> ${door} && rm ${door} && echo >&3`)) };
}

/** Makes a k3s service wait at a door before each start, so that a test can act while fleet waits for the service. */
export async function doorBefore(lab: Pick<Lab, 'nodes'>, node: string, unit: string): Promise<Door> {
  const dropIns = `/run/systemd/system/${unit}.service.d`;
  await on(
    lab,
    node,
    `mkdir -p ${dropIns} && cat > ${dropIns}/door.conf <<'END' && systemctl daemon-reload
[Service]
ExecStartPre=/bin/sh -c '${waitAtDoor}'
END`,
  );
  return doorOn(lab, node);
}

/** Shell code for a node that waits until a process listens on this port. */
export const untilListening = (port: number | string): string =>
  `timeout 120 sh -c 'until ss -Htuln sport = :${port} | grep -q .; do sleep 0.1; done'`;

/** The install script, with a door before its first line: for `k3s_install_script`. */
export async function installScriptWithDoor(lab: Pick<Lab, 'nodes'>): Promise<string> {
  const { installScript } = await k3sArtifacts();
  const file = path.join(lab.nodes.directory, 'install-with-door.sh');
  await writeFile(file, (await readFile(installScript, 'utf8')).replace('\n', `\n${waitAtDoor}\n`));
  return file;
}

/** The real kubectl of this machine, with the kubeconfig that fleet wrote. */
export async function kubectl(cli: FleetCli, ...args: readonly string[]): Promise<CommandResult> {
  await provideProgram('kubectl', 'kubernetes-client', 'the tests look at clusters as users do');
  // Collecting garbage takes a fifth of the time of a program that ends at once.
  return runCommand('kubectl', args, { env: { PATH: process.env.PATH, HOME: cli.home, GOGC: 'off' } });
}

/** A node as `kubectl get nodes` shows it. */
export interface SeenNode {
  readonly ready: boolean;
  readonly roles: readonly string[];
  /** Whether its etcd member has a vote; `undefined` for a node without etcd. */
  readonly voter: boolean | undefined;
  readonly version: string;
  readonly cordoned: boolean;
}

interface NodeObject {
  metadata: { name: string; labels: Record<string, string> };
  spec: { unschedulable?: boolean };
  status: {
    conditions: { type: string; status: string; reason?: string }[];
    nodeInfo: { kubeletVersion: string };
  };
}

/** The nodes of a cluster, by name, for the user of the kubeconfig that fleet wrote. @param context as `cluster_context` names it */
export async function clusterNodes(
  cli: FleetCli,
  context = 'k3s-ansible',
): Promise<Readonly<Record<string, SeenNode>>> {
  // The leader of etcd also calls a member unhealthy that was slow to answer, and asks again half a second later.
  for (const end = Date.now() + 10_000; ; await new Promise((resolve) => setTimeout(resolve, 200))) {
    const { status, text } = await askApi(await apiAccess(cli.kubeconfig, context), '/api/v1/nodes');
    if (status !== 200) throw new Error(`the API says ${status} instead of its nodes: ${text}`);
    const { items } = JSON.parse(text) as { items: NodeObject[] };
    const isInDoubt = items.some((node) =>
      node.status.conditions.some(({ type, reason }) => type === 'EtcdIsVoter' && reason === 'Unhealthy'),
    );
    if (!isInDoubt || Date.now() > end)
      return Object.fromEntries(items.map((node) => [node.metadata.name, seenNode(node)]));
  }
}

function seenNode({ metadata, spec, status }: NodeObject): SeenNode {
  const condition = (type: string) => status.conditions.find((each) => each.type === type)?.status;
  const voter = condition('EtcdIsVoter');
  return {
    ready: condition('Ready') === 'True',
    roles: Object.keys(metadata.labels)
      .flatMap((label) => /^node-role\.kubernetes\.io\/(.+)$/.exec(label)?.[1] ?? [])
      .sort(),
    voter: voter === undefined ? undefined : voter === 'True',
    version: status.nodeInfo.kubeletVersion,
    cordoned: spec.unschedulable === true,
  };
}

/** When each service of a node last became active, without those of login sessions, and the snapshot that is due twice a day. */
export async function serviceStarts(lab: Lab, node: FakeNode): Promise<Readonly<Record<string, string>>> {
  const listed = await on(lab, node, `systemctl show -p Id,ActiveEnterTimestampMonotonic '*.service'`);
  return Object.fromEntries(
    listed.split('\n\n').flatMap((unit) => {
      const [, id = ''] = /^Id=(.+)$/m.exec(unit) ?? [];
      const [, entered = ''] = /^ActiveEnterTimestampMonotonic=(.+)$/m.exec(unit) ?? [];
      return id.startsWith('user') || id.startsWith(scheduledUnit) ? [] : [[id, entered]];
    }),
  );
}

/** Temporary files, jobs and locks that fleet has left on a node. */
export async function remains(lab: Pick<Lab, 'nodes'>, node: FakeNode): Promise<string[]> {
  const found = await on(
    lab,
    node,
    `find / -xdev \\( -path /proc -o -path /sys \\) -prune -o \\( -name '.fleet-*~' -o -name '*.fleet-*~' \\) -print
     find /run /tmp -xdev \\( -name '.fleet-*' -o -path '/run/fleet?*' \\) ! -path /run/fleet/last-owner -print`,
  );
  return found.split('\n').filter((line) => line !== '');
}

/** An existing kubeconfig with another cluster in it. */
export const officeKubeconfig = `# mine
apiVersion: v1
kind: Config
current-context: office
clusters:
- name: office
  cluster: {server: "https://office.invalid:6443", insecure-skip-tls-verify: true}
contexts:
- name: office
  context: {cluster: office, user: me, namespace: team}
users:
- name: me
  user: {token: office-token}
preferences: {}
`;

export async function writeKubeconfig(cli: FleetCli, text: string): Promise<void> {
  await mkdir(path.dirname(cli.kubeconfig), { recursive: true, mode: 0o700 });
  await writeFile(cli.kubeconfig, text, { mode: 0o600 });
  await chmod(cli.kubeconfig, 0o600);
}
