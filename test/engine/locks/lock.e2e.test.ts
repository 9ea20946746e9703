import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { doorAt } from '../../fleet/awaited.ts';
import {
  applied,
  type Here,
  here,
  isIsolated,
  onHost,
  only,
  opened,
  planned,
  play,
  privateRun,
} from '../run-here.ts';

/** Needs root, because only root takes locks, and a mount namespace, to leave this machine's own lock alone. */
const lock = '/run/fleet/lock';

const writes = play('- copy: {dest: "{{ playbook_dir }}/{{ inventory_hostname }}", content: "x\\n"}');
/** Holds its lock until it is released. */
const holds = play(`- name: Hold\n  shell: "read -r _ < {{ playbook_dir }}/go"`);
const heldBack = ({ folder }: Here) => doorAt(join(folder, 'go'));

function someoneElse(
  where: Here,
  beat: string,
  owner = 'eve@elsewhere, process 1 of 0123456789ab, run 20200101-000000-abcd',
): void {
  onHost(where, `mkdir -p ${lock}; echo '${owner}' > ${lock}/owner; ${beat}`);
}

/** Another folder's run on the same hosts. */
function beside(where: Here): Here {
  mkdirSync(join(where.folder, 'other'));
  return { ...where, folder: join(where.folder, 'other') };
}

describe.runIf(isIsolated)('the lock of a host', () => {
  it('refuses a second run, names the first, and is released at the end', async () => {
    const where = await here();
    const other = beside(where);
    const go = heldBack(where);
    const locked: unknown[] = [];
    const first = await opened(where, holds, {
      onEvent: (event) => {
        if (event.kind !== 'task-started') return;
        locked.push(
          applied(other, writes).then((told) => {
            go.open();
            return told;
          }),
        );
      },
    });
    expect((await first.run.apply()).status).toBe('changed');
    const second = (await locked[0]) as Awaited<ReturnType<typeof applied>>;
    expect(second.result.status).toBe('failed');
    expect(only(second.events, 'host-failed')[0]?.error).toMatchObject({
      code: 'LOCKED',
      host: 'a',
      message: expect.stringContaining(`run ${first.run.id}`),
      fix: expect.stringContaining('90 s'),
    });
    expect(onHost(where, 'ls /run/fleet')).toBe('last-owner\n');
    expect((await applied(other, writes)).result.status).toBe('changed');
  });

  it('is taken only for changes: a plan, or a run without changes, works while another run holds it', async () => {
    const where = await here();
    await applied(where, writes);
    someoneElse(where, `date +%s > ${lock}/beat`);
    expect((await applied(where, writes)).result.status).toBe('unchanged');
    expect((await planned(where, holds)).result.status).toBe('would-change');
    expect(onHost(where, `cat ${lock}/owner`)).toContain('eve@elsewhere');
  });

  it.each([
    ['whose heart has stopped', `echo $(($(date +%s) - 100)) > ${lock}/beat`, 'changed'],
    ['of long ago', `echo 5 > ${lock}/beat`, 'changed'],
    ['whose heart beats', `echo $(($(date +%s) - 60)) > ${lock}/beat`, 'failed'],
    ['that is just being taken, and has no heart yet', 'true', 'failed'],
    ['that was left without a heart long ago', `touch -d '2020-01-01' ${lock}`, 'changed'],
  ])('%s: the next run is %3$s', async (_what, beat, status) => {
    const where = await here();
    someoneElse(where, beat);
    const { result } = await applied(where, writes);
    expect(result.status).toBe(status);
    expect(onHost(where, `cat ${lock}/owner 2>/dev/null`)).toBe(
      status === 'changed' ? '' : onHost(where, `cat ${lock}/owner`),
    );
    expect(onHost(where, `ls -d ${lock}.stale.* 2>/dev/null`), 'what was moved aside is gone').toBe('');
  });

  it('is taken over at once if its run was on this machine and has ended', async () => {
    const where = await here();
    heldBack(where).open();
    const mine = await opened(where, holds, { onEvent: () => {} });
    let owner = '';
    const other = beside(where);
    const go = heldBack(other);
    const { run } = await opened(other, holds, {
      onEvent: (event) => {
        if (event.kind !== 'task-started') return;
        owner = onHost(where, `cat ${lock}/owner`).trim();
        go.open();
      },
    });
    await run.apply();
    expect(owner).toMatch(/process \d+ of [0-9a-f]{12}, run /);
    // A process number that no process has.
    const pidMax = Number(readFileSync('/proc/sys/kernel/pid_max', 'utf8'));
    someoneElse(where, `date +%s > ${lock}/beat`, owner.replace(/process \d+/, `process ${pidMax + 1}`));
    expect((await mine.run.apply()).status).toBe('changed');
  });

  it('of the first server protects the cluster: without it a run changes no host', async () => {
    const where = await here();
    someoneElse(where, `date +%s > ${lock}/beat`);
    const { result } = await applied(where, writes, { hosts: ['a', 'b'], leaders: ['b'] });
    expect([...result.failed].map(([host, { code }]) => `${host} ${code}`)).toEqual(['a LOCKED', 'b LOCKED']);
  });

  it('of a server ends the run after the play that has met it', async () => {
    const where = await here();
    someoneElse(where, `date +%s > ${lock}/beat`);
    const book = writes.concat("      when: inventory_hostname == 'a'\n", writes);
    const { events } = await applied(where, book, { hosts: ['a', 'b'], leaders: ['b'] });
    expect(only(events, 'play-started')).toHaveLength(1);
  });

  it.each([
    'ignore_errors: true',
    'ignore_errors: true\n  loop: [1, 2]',
    'ignore_unreachable: true',
    'failed_when: false',
  ])('is not ignored with %j', async (keyword) => {
    const where = await here();
    someoneElse(where, `date +%s > ${lock}/beat`);
    const { result, events } = await applied(where, play(`- shell: "true"\n  ${keyword}\n- debug: {}`));
    expect([...result.failed.values()]).toMatchObject([{ code: 'LOCKED' }]);
    expect(only(events, 'task-finished').map(({ step }) => step)).not.toContain('debug');
  });

  it('is not rescued: a rollback would be planned from the work of the other run', async () => {
    const where = await here();
    someoneElse(where, `date +%s > ${lock}/beat`);
    const { result, events } = await applied(where, play('- block: [shell: "true"]\n  rescue: [debug: {}]'));
    expect([...result.failed.values()]).toMatchObject([{ code: 'LOCKED' }]);
    expect(only(events, 'task-finished').map(({ step, rescued }) => [step, rescued])).toEqual([
      ['shell', undefined],
    ]);
  });

  it('is shared by hosts of one run that name the same machine', async () => {
    const where = await here();
    expect((await applied(where, writes, { hosts: ['a', 'b', 'c'] })).result.status).toBe('changed');
    expect(onHost(where, 'ls /run/fleet')).toBe('last-owner\n');
  });

  it('shows its holder without control characters', async () => {
    const where = await here();
    onHost(where, `mkdir -p ${lock}; printf 'eve\\033[2J\\n' > ${lock}/owner; date +%s > ${lock}/beat`);
    const { events } = await applied(where, writes);
    expect(only(events, 'host-failed')[0]?.error.message).toContain('eve\\u001b[2J');
  });
});

describe.runIf(isIsolated)('the locks of the servers of a cluster', () => {
  /** Three servers and an agent, each with a /run of its own. */
  const cluster = async () => {
    const where = await here();
    const names = ['s1', 's2', 's3'];
    const machines = Object.fromEntries(
      await Promise.all(names.map(async (name) => [name, await privateRun()] as const)),
    );
    const ownerOn = (name: string): string =>
      onHost({ ...where, namespace: machines[name] }, `cat ${lock}/owner 2> /dev/null`).trim();
    return { where, machines, names, ownerOn };
  };

  it('are all taken before the first change of an agent, except where a server is down', async () => {
    const { where, machines, names, ownerOn } = await cluster();
    let owners: readonly string[] = [];
    const go = heldBack(where);
    const { run, events } = await opened(where, `${holds}      when: inventory_hostname == 'a1'\n`, {
      hosts: ['a1', 's1', 's3'],
      machines,
      leaders: names,
      unreachable: ['s2'],
      onEvent: (event) => {
        if (event.kind !== 'task-started') return;
        owners = names.map(ownerOn);
        go.open();
      },
    });
    expect((await run.apply()).status).toBe('changed');
    const mine = expect.stringContaining(`run ${run.id}`);
    expect(owners).toEqual([mine, '', mine]);
    expect(names.map(ownerOn), 'all are released').toEqual(['', '', '']);
    // One trip to look, one for the lock and one to release it.
    expect(only(events, 'run-finished')[0]?.hosts).toMatchObject({
      s1: { roundTrips: 3 },
      s3: { roundTrips: 3 },
    });
  });

  it.each([
    { one: ['s1', 's2', 's3'], two: ['s3', 's2', 's1'] },
    { one: ['s3', 's2'], two: ['s1', 's2'] },
  ])('let one of two runs win, and the other gives back what it took: $one and $two', async (leaders) => {
    const { where, machines, names, ownerOn } = await cluster();
    const sides = [where, { ...beside(where), namespace: await privateRun() }];
    const doors = sides.map(heldBack);
    const runs = await Promise.all([
      opened(sides[0] ?? where, holds, { machines, leaders: leaders.one }),
      opened(sides[1] ?? where, holds, { machines, leaders: leaders.two }),
    ]);
    const owners: string[] = [];
    const ended = runs.map(async ({ run }, index) => {
      const { status } = await run.apply();
      if (status === 'failed') owners.push(...names.map(ownerOn).filter((owner) => owner !== ''));
      doors[1 - index]?.open();
      return status;
    });
    expect((await Promise.all(ended)).sort()).toEqual(['changed', 'failed']);
    const winner = runs.find(({ events }) => only(events, 'host-failed').length === 0)?.run.id ?? '';
    expect(owners.length).toBeGreaterThan(0);
    expect(owners.filter((owner) => !owner.includes(winner))).toEqual([]);
    const [problem] = runs.flatMap(({ events }) => only(events, 'host-failed'));
    expect(problem?.error).toMatchObject({
      code: 'LOCKED',
      message: expect.stringContaining(`run ${winner}`),
    });
    expect(names.map(ownerOn)).toEqual(['', '', '']);
  });

  it('show a run that an earlier release has begun on another server', async () => {
    const { where, machines, names, ownerOn } = await cluster();
    someoneElse({ ...where, namespace: machines.s2 }, `date +%s > ${lock}/beat`);
    const { result } = await applied(where, writes, { machines, leaders: names });
    expect([...result.failed.values()]).toMatchObject([{ code: 'LOCKED', host: 's2' }]);
    expect(names.map(ownerOn)).toEqual(['', expect.stringContaining('eve@elsewhere'), '']);
  });
});
