import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { argumentsOf } from '../../../src/ansible/steps/arguments.ts';
import { sh } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import { ask } from '../../../src/engine/fact.ts';
import { change, defineStep } from '../../../src/engine/step.ts';
import { doorAt } from '../../fleet/awaited.ts';
import {
  applied,
  type Desired,
  here,
  isIsolated,
  onHost,
  only,
  opened,
  play,
  privateRun,
  type Told,
} from '../run-here.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});

const servers = ['s1', 's2', 's3'];
const hosts = [...servers, 'a1', 'a2'];
const soon = { timeout: 20_000 };

const on = (host: string, tasks: string): string => play(tasks).replace('hosts: all', `hosts: ${host}`);
const logs = (word: string): string => `- shell: echo ${word} >> {{ playbook_dir }}/log`;
/** The test acts while the run waits at this prompt. */
const pauses = '- pause: {prompt: meanwhile}';

/** Five machines, whose tasks write to one log. */
async function cluster(leaders: readonly string[] = servers) {
  const where = await here({ log: '' });
  const machines = Object.fromEntries(
    await Promise.all(hosts.map(async (name) => [name, await privateRun()] as const)),
  );
  const at = (host: string, command: string) =>
    onHost({ ...where, namespace: machines[host] }, command).trim();
  const common = { hosts, machines, leaders };
  const expire = (names: readonly string[]) => {
    for (const name of names)
      at(
        name,
        'cd /run/fleet/lock && echo 1 > beat && for lease in ../runs/*.lease; do echo 1 > $lease; done',
      );
  };
  const run = (book: string, more: Desired = {}) => applied(where, book, { ...common, ...more });
  return {
    at,
    expire,
    run,
    path: (name: string) => join(where.folder, name),
    open: (book: string, more: Desired = {}) => opened(where, book, { ...common, ...more }),
    pausing: (book: string, meanwhile: () => unknown, more: Desired = {}) =>
      run(book, { ...more, promptInput: async () => String(await meanwhile()) }),
    /** As with a closed lid: the wall clock jumps, no timer has fired, and the hosts have had no heartbeat. */
    sleep: () => {
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 100_000, shouldAdvanceTime: true });
      expire(hosts);
    },
    reboot: (host: string) => at(host, 'rm -rf /run/fleet'),
    log: () => readFileSync(join(where.folder, 'log'), 'utf8').split('\n').slice(0, -1),
  };
}

function expectLostTo(other: Told | string | undefined, { result, events }: Told): void {
  const name = typeof other === 'object' ? `run ${only(other.events, 'run-started')[0]?.run}` : `${other}`;
  expect(result.status).toBe('failed');
  expect([...result.failed.values()]).toMatchObject([
    { code: 'LOCK_LOST', message: expect.stringContaining(name) },
  ]);
  expect(only(events, 'run-failed')).toHaveLength(1);
}

const stepThat = (...actions: [Action, ...Action[]]) =>
  defineStep({
    name: 'acts',
    summary: 'Performs the given actions.',
    args: argumentsOf([], {}),
    examples: ['- acts:'],
    look: () => ({}),
    plan: () => change('it always acts', actions, { imperative: true }),
  });

describe.runIf(isIsolated)('a run that another has taken over', () => {
  const begins = on('a1', `${logs('old')}\n${pauses}`);

  it.each([
    ['a server', on('s2', logs('late'))],
    ['an agent that the other run has not locked', on('a1', logs('late'))],
    ['an agent that no run has locked', on('a2', logs('late'))],
    [
      'a host, in spite of ignore_errors',
      on('a1', `${logs('late')}\n  ignore_errors: true\n${logs('later')}`),
    ],
    [
      'a host in rescue or always',
      on('a1', `- block: [fail: {}]\n  rescue:\n    ${logs('undo')}\n  always:\n    ${logs('tidy')}`),
    ],
    ['anything, and fails although it had done all', ''],
  ])('does not change %s', async (_what, rest) => {
    const { pausing, run, sleep, log, at } = await cluster();
    let other: Told | undefined;
    const old = await pausing(begins + rest, async () => {
      sleep();
      other = await run(on('s1', logs('new')));
    });
    expect(log()).toEqual(['old', 'new']);
    expectLostTo(other, old);
    expect(hosts.map((host) => at(host, 'ls /run/fleet | grep -vx last-owner')).join('')).toBe('');
  });

  it.each([
    ['without servers', [], (): void => {}],
    ['whose lock a reboot had cleared', [], (reboot: (host: string) => void) => reboot('a1')],
  ])('learns it from a host %s', async (_what, leaders, before) => {
    const { pausing, run, sleep, log, reboot } = await cluster(leaders);
    let other: Told | undefined;
    const old = await pausing(begins + on('a2', logs('late')), async () => {
      sleep();
      before(reboot);
      other = await run(on('a1', logs('new')));
    });
    expect(log()).toEqual(['old', 'new']);
    expectLostTo(other, old);
  });

  it('notices an earlier release, which leaves no name', async () => {
    const { pausing, sleep, log, at } = await cluster();
    const old = await pausing(begins + on('a1', logs('late')), () => {
      sleep();
      for (const server of servers) at(server, 'rm -r /run/fleet/lock');
    });
    expect(log()).toEqual(['old']);
    expectLostTo('an earlier release', old);
  });

  it('has the rest of a batch refused by an agent whose lease has run out', async () => {
    const { run, expire, log, path } = await cluster();
    const door = doorAt(path('go'));
    const old = run(on('a1', `${logs('old')}; read -r _ < ${path('go')}\n${logs('late')}`));
    await expect.poll(log, soon).toEqual(['old']);
    expire(hosts);
    const other = await run(on('s1', logs('new')));
    door.open();
    expectLostTo(other, await old);
    expect(log()).toEqual(['old', 'new']);
  });

  const attributes = { mode: '0644', owner: 'root', group: 'root' };
  const never = {
    kind: 'wait',
    what: 'it',
    fact: { key: 'k', sh: sh`:`, parse: () => 0 },
    holds: () => 'not yet',
  } as const;
  it.each<[string, (path: string) => Action]>([
    ['a file', (path) => ({ kind: 'write', path, content: 'x', ...attributes })],
    [
      'an upload',
      (path) => ({ kind: 'upload', path, source: { from: 'file', path: '/etc/passwd' }, ...attributes }),
    ],
    ['a job', (path) => ({ kind: 'run', what: 'touch', script: sh`touch ${path}`, survives: true })],
    [
      'a script with any exit status',
      (path) => ({ kind: 'run', what: 'touch', script: sh`touch ${path}`, anyExit: true }),
    ],
    [
      'a script on a server',
      (path) => ({ kind: 'run', what: 'touch', script: sh`touch ${path}`, host: 's1' }),
    ],
    ['the retry of a wait', (path) => ({ ...never, deadlineMs: 5000, retry: () => sh`touch ${path}` })],
    ['the undo of a wait', (path) => ({ ...never, deadlineMs: 0, undo: sh`touch ${path}` })],
  ])('is refused %s by the host alone, and leaves the new lock', async (_what, action) => {
    const { pausing, at, path } = await cluster(['s1']);
    const takeOver = () => ['s1', 'a1'].map((host) => at(host, 'echo eve > /run/fleet/lock/owner'));
    const old = await pausing(begins + on('a1', '- acts:'), takeOver, {
      steps: [stepThat(action(path('made')))],
    });
    expect(existsSync(path('made'))).toBe(false);
    expectLostTo('eve', old);
    expect(at('a1', 'cat /run/fleet/lock/owner')).toBe('eve');
  });

  it('learns it from a heartbeat, in the middle of a long wait', async () => {
    vi.stubEnv('FLEET_LOCK_LEASE', '3');
    const { run, at, log } = await cluster(['s1']);
    const old = run(on('a1', `${logs('old')}\n- pause: {minutes: 10}`));
    await expect.poll(log, soon).toEqual(['old']);
    at('s1', 'echo eve > /run/fleet/lock/owner');
    expectLostTo('eve', await old);
  });

  it.each([[servers], [[]]])(
    'between its plan and its first change applies nothing, with the leaders %j',
    async (leaders) => {
      const { open, run, sleep, log } = await cluster(leaders);
      const { run: old } = await open(on(leaders[0] ?? 'a1', logs('late')));
      await old.plan();
      sleep();
      await run(on('a1', logs('new')));
      expect([...(await old.apply()).failed.values()]).toMatchObject([
        { code: 'LOCKED', message: expect.stringContaining('out of date') },
      ]);
      expect(log()).toEqual(['new']);
    },
  );
});

describe.runIf(isIsolated)('a run that nobody has taken over', () => {
  const book = on('a1', `${logs('one')}\n${pauses}\n${logs('two')}`) + on('s1', logs('three'));
  type Cluster = Awaited<ReturnType<typeof cluster>>;
  const refusedRun = async ({ run }: Cluster) => {
    // The identifier of a run has whole seconds, and the newer run yields.
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 1000, shouldAdvanceTime: true });
    expect([...(await run(on('a2', logs('other')))).result.failed.values()]).toMatchObject([
      { code: 'LOCKED' },
    ]);
  };

  it.each<[string, (cluster: Cluster) => unknown]>([
    ['a sleep', ({ sleep }) => sleep()],
    ['a reboot of all hosts', ({ reboot }) => hosts.map(reboot)],
    ['a sleep and a reboot', ({ sleep, reboot }) => [sleep(), reboot('s1')]],
    [
      'a run that got only the lock of a rebooted server',
      (all) => Promise.all([all.reboot('s1'), refusedRun(all)]),
    ],
    [
      'a run that got only the lock of a server that was cut off',
      (all) => Promise.all([all.expire(['s1']), refusedRun(all)]),
    ],
  ])('continues after %s', async (_what, meanwhile) => {
    const all = await cluster();
    const { result } = await all.pausing(book, () => meanwhile(all));
    expect([...result.failed.values()]).toEqual([]);
    expect(all.log()).toEqual(['one', 'two', 'three']);
  });

  it.each([
    ['with', on('a1', logs('one'))],
    ['without', ''],
  ])('decides a change again that it had decided before its sleep, %s locks', async (_what, before) => {
    const { run, sleep, path } = await cluster();
    const lists = (state: string): Action => ({
      kind: 'run',
      what: 'note',
      script: sh`echo ${state} > ${path('seen')}`,
    });
    writeFileSync(path('state'), 'before');
    let plans = 0;
    const step = defineStep({
      ...stepThat(lists('')),
      look: () => ({
        state: ask({
          key: 'state',
          sh: sh`cat ${path('state')}`,
          parse: ({ stdout }) => stdout,
          volatile: true,
        }),
      }),
      plan: ({ state }) => {
        plans += 1;
        if (plans === 1) sleep();
        writeFileSync(path('state'), 'after');
        return change('it always acts', [lists(state)], { imperative: true });
      },
    });
    await run(before + on('a1', '- acts:'), { steps: [step] });
    expect(readFileSync(path('seen'), 'utf8')).toBe('after\n');
  });

  it('runs each action once if its lease runs out in the middle of a change', async () => {
    const { run, log, path } = await cluster();
    const expires = sh`for lease in /run/fleet/runs/*.lease; do echo 1 > $lease; done`;
    const action = (word: string): Action => ({
      kind: 'run',
      what: word,
      script: sh`echo ${word} >> ${path('log')}; ${expires}`,
    });
    const { result } = await run(on('a1', `- acts:\n${logs('three')}`), {
      steps: [stepThat(action('one'), action('two'))],
    });
    expect([result.status, ...log()]).toEqual(['changed', 'one', 'two', 'three']);
  });

  it('does not mistake the exit status of a command for a refusal', async () => {
    const { run, log } = await cluster([]);
    const { result } = await run(on('a1', `${logs('one')}; exit 77`));
    expect([result.failed.get('a1')?.code, ...log()]).toEqual(['COMMAND_FAILED', 'one']);
  });
});

describe.runIf(isIsolated)('the work that a run has left running', () => {
  /** Starts a run whose action on s1 waits at a door, and lets its locks expire. */
  async function left(more: object) {
    const all = await cluster();
    const [log, go] = [all.path('log'), all.path('go')];
    const door = doorAt(go);
    const script = sh`echo begun >> ${log}; head -n 1 ${go}; echo ended >> ${log}`;
    const old = all.run(on('s1', '- acts:'), {
      steps: [stepThat({ kind: 'run', what: 'work', script, ...more })],
    });
    await expect.poll(all.log, soon).toEqual(['begun']);
    all.expire(hosts);
    return {
      ...all,
      door,
      old,
      waiting: () => all.at('s1', `grep -la '^head.-n.1.${go}' /proc/[0-9]*/cmdline`),
    };
  }

  it('is ended with its children if it can be begun again, before any host changes', async () => {
    const { run, log, old, waiting } = await left({ restartable: true });
    await expect.poll(waiting, soon).not.toBe('');
    const other = await run(on('a1', logs('new')));
    expect([waiting(), ...log()]).toEqual(['', 'begun', 'new']);
    expectLostTo(other, await old);
  });

  it.each([{}, { survives: true }])('is awaited otherwise: %j', async (kind) => {
    const { run, log, old, door } = await left(kind);
    const other = await run(on('a1', logs('new')), {
      onEvent: (event) => event.kind === 'warning' && door.open(),
    });
    expect(log()).toEqual(['begun', 'ended', 'new']);
    expectLostTo(other, await old);
  });
});

it.each(['2', '91', '30s', '1e1'])('FLEET_LOCK_LEASE=%s is refused', async (text) => {
  vi.stubEnv('FLEET_LOCK_LEASE', text);
  await expect(applied(await here(), play('- ping:'))).rejects.toMatchObject({ code: 'LOCK_LEASE_INVALID' });
});
