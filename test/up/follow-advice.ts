/** Does what an error advises, on a cluster whose data must survive that. */
import { expect } from 'vitest';
import { errorsOf } from './fleet-cli.ts';
import { clusterNodes, type Lab, on } from './lab.ts';

export const serverFolder = '/var/lib/rancher/k3s/server';
export const withoutAddons = 'disable: [coredns, traefik, servicelb, metrics-server, local-storage]';
export const confirmed = ['--yes', '--confirm', 'k3s-ansible'];
const volume = '/var/lib/rancher/k3s/storage/pvc-1_default_data';

/** Installs the cluster, with an object in its datastore and a local volume on each node. */
export async function upWithData(lab: Lab): Promise<void> {
  await lab.cli.up();
  await on(lab, 'server-1', 'k3s kubectl create namespace precious');
  for (const node of lab.nodes.nodes) await on(lab, node, `mkdir -p ${volume}; echo rows > ${volume}/table`);
}

export async function expectHealthyWithData(lab: Lab): Promise<void> {
  const healthy = async () =>
    Object.entries(await clusterNodes(lab.cli)).flatMap(([name, { ready, voter }]) =>
      ready && voter !== false ? name : [],
    );
  await expect.poll(healthy, { timeout: 60_000 }).toEqual(lab.nodes.nodes.map(({ name }) => name).sort());
  for (const node of lab.nodes.servers) await on(lab, node, 'k3s kubectl get namespace precious');
  for (const node of lab.nodes.nodes) expect(await on(lab, node, `cat ${volume}/table`)).toBe('rows');
}

/** Stops k3s on a server, and runs a script in its `server` directory. */
export async function whileStopped(lab: Lab, server: string, script: string): Promise<void> {
  await on(lab, server, `systemctl stop k3s && cd ${serverFolder} && ${script}`);
}

/** A script that overwrites the header of a database. */
export function damage(file: string): string {
  return `yes | head -c 8192 | dd of=${file} conv=notrunc`;
}

/** The name of a new snapshot. */
export async function savedSnapshot(lab: Lab, name: string): Promise<string> {
  await lab.cli.run(['snapshot', 'save', name], { expect: 0 });
  return on(lab, 'server-1', `cd ${serverFolder}/db/snapshots && ls ${name}-*`);
}

/** The text of the error for this cause, from a command that must fail. */
export async function adviceOf(
  lab: Lab,
  cause: string,
  args: readonly string[] = ['up', '--yes'],
): Promise<string> {
  const ended = await lab.cli.run([...args, '--output', 'json'], { expect: 1 });
  const texts = errorsOf(ended).map(({ message, fix }) => `${message}\n${fix}`);
  const text = texts.find((one) => one.includes(cause));
  if (text === undefined) throw new Error(`no error has "${cause}":\n${texts.join('\n')}`);
  return text;
}

/**
 * Runs the commands in backticks, each on the host that the advice names, and ends with `fleet up`.
 * @param name replaces NAME and NODE
 */
export async function follow(lab: Lab, advice: string, name = ''): Promise<void> {
  for (const [, host = '', written = ''] of advice.matchAll(
    /(?:\b[Oo]n (\S+|a server|another server) run )?`([^`]+)`/g,
  )) {
    // An alternative for clusters with a backup.
    if (written.endsWith(' DIR')) continue;
    const command = written.replace(/\b(?:NAME|NODE)\b/, name);
    const [program, ...args] = command.split(' ');
    if (program !== 'fleet') await on(lab, host.endsWith(' server') ? 'server-1' : host, command);
    else if (args.includes('ls')) expect((await lab.cli.run(args, { expect: 0 })).stdout).toContain(name);
    else
      await lab.cli.run(
        [...args, ...(args.includes('restore') || args.includes('recover') ? confirmed : ['--yes'])],
        { expect: 0 },
      );
  }
  await lab.cli.up();
}
