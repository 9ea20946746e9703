/** What happens in the life of a cluster. Each episode begins with a healthy cluster, and ends with one. */

import { expect } from 'vitest';
import { testedReleases } from '../../fleet/k3s-artifacts.ts';
import { smallQuotaBytes } from './machines.ts';
import type { Operator, Outcome } from './operator.ts';

type Episode = (operator: Operator) => Promise<void>;

/** About how many tasks of a command change something on each server. */
const changesPerServer: Readonly<Record<string, number>> = { snapshot: 6, rollback: 11, recover: 4, up: 4 };

/** Runs a command, and with this chance kills it. */
function attempt(operator: Operator, command: string, chance = 0.7): Promise<Outcome> {
  const most = (changesPerServer[command.split(' ')[0] ?? ''] ?? 2) * operator.machines.servers.length + 1;
  const changes = 1 + Math.floor(operator.random() * most);
  return operator.run(command, operator.random() < chance ? changes : undefined);
}

function someOf(operator: Operator, hosts: readonly string[]): readonly string[] {
  const first = operator.pick(hosts);
  return hosts.filter((host) => host === first || operator.random() < 0.4);
}

async function fault(
  operator: Operator,
  kind: 'boot' | 'powerOff' | 'loseDatabase' | 'changeAddresses' | 'backUpDisk' | 'putDiskBack',
  hosts: readonly string[],
): Promise<void> {
  operator.story.push(`${kind}: ${hosts.join(', ')}`);
  await operator.machines[kind](hosts);
}

function anyRestore(operator: Operator): string {
  return `snapshot restore ${operator.pick(operator.snapshots)[0]}`;
}

/** A command that has nothing to do with the state of the cluster. */
function anyCommand(operator: Operator): string {
  const commands = [
    'start',
    'restart',
    'recover',
    'status',
    'snapshot save saved',
    'rotate token',
    'snapshot restore --back',
  ];
  // The servers with the snapshots may be off.
  const restores = operator.snapshots.length === 0 ? [] : [anyRestore(operator), anyRestore(operator)];
  return operator.pick([...commands, ...restores]);
}

/** After a command that has not succeeded, more may go wrong before anybody reads the screen. */
async function aftermath(operator: Operator, outcome: Outcome): Promise<void> {
  if (outcome.code === 0) return;
  const { machines, random } = operator;
  await operator.write();
  const drawn = random();
  if (drawn < 0.45) await fault(operator, 'boot', someOf(operator, machines.hosts));
  else if (drawn < 0.55 && machines.off.size === 0)
    await fault(operator, 'powerOff', [operator.pick(machines.servers)]);
  await operator.write();
  await operator.recover(random() < 0.4 ? await operator.run(anyCommand(operator)) : outcome);
}

/** Asks fleet first, or runs the command at once, which may be killed. */
async function recovery(operator: Operator, command = 'recover'): Promise<void> {
  if (operator.random() < 0.4) return operator.recover(await operator.run(operator.pick(['status', 'up'])));
  const outcome = await attempt(operator, command, 0.6);
  await operator.write();
  await (outcome.code === null ? aftermath(operator, outcome) : operator.recover(outcome));
}

export async function save(operator: Operator): Promise<void> {
  const { servers } = operator.machines;
  const server = operator.pick(servers);
  if (server === servers[0])
    return void expect(await operator.run('snapshot save saved')).toMatchObject({ code: 0 });
  operator.story.push(`k3s saves a snapshot on ${server}`);
  await operator.machines.onEach([server], 'k3s etcd-snapshot save --name saved');
  await operator.noteSnapshots();
}

export const episodes: Readonly<Record<string, Episode>> = {
  restore: async (operator) => aftermath(operator, await attempt(operator, anyRestore(operator), 0.9)),

  async 'failed restore'(operator) {
    const [name, server] = operator.pick(operator.snapshots);
    operator.story.push(`k3s on ${server} has a bad setting`);
    const restore = () => operator.run(`snapshot restore ${name}`);
    await aftermath(operator, await operator.machines.whileBroken(server, restore));
  },

  async 'upgrade and rollback'(operator) {
    await operator.setVersion(testedReleases.minor);
    await aftermath(operator, await attempt(operator, 'up', 0.3));
    await operator.write();
    await operator.setVersion(testedReleases.first);
    await aftermath(operator, await attempt(operator, 'rollback', 0.9));
  },

  async rotation(operator) {
    const what = operator.pick(['token', 'token', 'ca', 'encryption-keys', 'certs']);
    await aftermath(operator, await attempt(operator, `rotate ${what}`));
  },

  /** The host stays in the inventory, so `up` brings it back. */
  async removal(operator) {
    const host = operator.pick(operator.machines.hosts.slice(1));
    await operator.recover(await operator.run(`remove ${host}`));
  },

  async 'unmounted disk'(operator) {
    const { machines } = operator;
    const servers = someOf(operator, machines.servers);
    operator.story.push(`no disk at the next boot: ${servers.join(', ')}`);
    await machines.mountAtBoot(servers, false);
    const isPlanned = operator.random() < 0.3;
    if (!isPlanned) await fault(operator, 'boot', servers);
    const outcome = await operator.run(
      isPlanned ? 'reboot' : operator.pick(['up', 'status', 'start', anyRestore(operator)]),
    );
    expect(outcome.code).not.toBe(0);
    await machines.mountAtBoot(servers, true);
    await operator.write();
    await operator.recover(outcome);
  },

  async 'lost database'(operator) {
    const { servers } = operator.machines;
    const lost = operator.random() < 0.5 ? servers : someOf(operator, servers);
    await fault(operator, 'loseDatabase', lost);
    if (lost.length === servers.length) operator.ledger.lostLastCopy();
    await operator.write();
    await operator.recover(await operator.run(operator.pick(['up', 'status'])));
  },

  async 'servers that return'(operator) {
    const { machines } = operator;
    const [name, server] = operator.pick(operator.snapshots);
    const gone = machines.servers.filter((one) => one !== server);
    await fault(operator, 'powerOff', gone.length === 0 ? [server] : gone);
    if (gone.length === 0) return operator.recover(await operator.run('up'));
    for (const one of gone) operator.leftBehind.add(one);
    const restore = `snapshot restore ${name} ${gone.map((one) => `--gone ${one}`).join(' ')}`;
    expect(await operator.run(restore)).toMatchObject({ code: 0 });
    await operator.write();
    await machines.powerOn();
    await operator.run(operator.pick(['snapshot save saved', 'kubeconfig']));
    await operator.recover(await operator.run(operator.pick(['up', 'status'])));
  },

  async reboot(operator) {
    if (operator.random() < 0.5) return aftermath(operator, await attempt(operator, 'reboot', 0.5));
    await fault(operator, 'boot', someOf(operator, operator.machines.hosts));
    await operator.recover(await operator.run('up'));
  },
};

/** For several servers. */
export const etcdEpisodes: Readonly<Record<string, Episode>> = {
  /** The lost servers return later. */
  async 'lost quorum'(operator) {
    const survivor = operator.pick(operator.machines.servers);
    const gone = operator.machines.servers.filter((one) => one !== survivor);
    await fault(operator, 'powerOff', gone);
    await recovery(operator, `recover ${gone.map((one) => `--gone ${one}`).join(' ')}`);
  },

  async 'new addresses'(operator) {
    const { hosts, servers } = operator.machines;
    await fault(operator, 'changeAddresses', operator.random() < 0.4 ? hosts : someOf(operator, servers));
    await recovery(operator);
  },

  async 'old disk'(operator) {
    const server = [operator.pick(operator.machines.servers)];
    await fault(operator, 'backUpDisk', server);
    if (operator.random() < 0.5) expect(await operator.run('rotate token')).toMatchObject({ code: 0 });
    await operator.write();
    await fault(operator, 'putDiskBack', server);
    await recovery(operator);
  },

  async 'full etcd'(operator) {
    await operator.machines.setQuota(smallQuotaBytes);
    expect(await operator.run('up')).toMatchObject({ code: 0 });
    await operator.machines.fillEtcd();
    if (operator.random() < 0.5) await fault(operator, 'boot', [operator.pick(operator.machines.servers)]);
    const outcome = await operator.run(operator.pick(['status', 'up', 'recover']));
    expect(outcome.screen).toContain('NOSPACE');
    await operator.recover(outcome);
  },
};
