import { describe, expect, test } from 'vitest';
import type { Event } from '../../src/engine/event.ts';
import { createPalette } from '../../src/ui/color.ts';
import { planText } from '../../src/ui/plan-summary-text.ts';
import { changeOf, numbered, plannedUpgrade, wavesOf } from './planned-rollout.ts';
import { recordedPlan, stamp } from './recorded-run.ts';

const palette = createPalette(false);

function shown(...events: readonly Event[]): string {
  return planText(stamp(events), { diff: false }, palette);
}

describe('a short plan', () => {
  test('of 200 agents fits on a screen, and leaves out no host of a danger', () => {
    expect(planText(plannedUpgrade(200), { diff: false }, palette)).toBe(
      `! Drain server-[1:3], agent-[1:200]

Upgrade k3s v1.35.6+k3s1 → v1.36.3+k3s1 on server-1, server-2 and server-3, one at a time, then on 200 agents (agent-[1:200]), 50 at a time.
  The API of each is away for some seconds, while the others serve.

Plan: 406 to change on 203 hosts, 0 unchanged. --diff shows each.`,
    );
  });

  test('begins with the dangers in the order of the run, then who is left out', () => {
    const text = shown(
      changeOf('a', 'Restart', { dangers: [{ kind: 'interrupts', what: 'reboot' }] }),
      changeOf('a', 'Clean', { dangers: [{ kind: 'removes', what: 'remove /srv/a and all below it' }] }),
      changeOf('b', 'Clean', { dangers: [{ kind: 'removes', what: 'remove /srv/a and all below it' }] }),
      wavesOf([], { leftOut: [{ host: 'c', because: 'it does not answer' }] }),
    );
    expect(text.split('\n').slice(0, 4)).toEqual([
      '! Reboot on a',
      '! Remove /srv/a and all below it on a and b',
      '! Leave out c: it does not answer',
      '',
    ]);
  });

  test('tells once what is only a danger', () => {
    const removal = changeOf('a', 'Nodes', {
      step: 'k3s_strangers',
      allDanger: true,
      dangers: [
        { kind: 'interrupts', what: 'drain old', cluster: true },
        { kind: 'removes', what: 'delete the node old', cluster: true },
      ],
    });
    expect(shown(wavesOf([], { strangers: ['old'] }), removal)).toBe(
      '! Drain old\n! Delete the node old\n\nPlan: 1 to change on 1 host, 0 unchanged. --diff shows each.',
    );
  });

  test('tells a danger also of a task that counts as no change', () => {
    const dangers = [{ kind: 'removes', what: 'run rm -rf /srv/data' }] as const;
    expect(shown(changeOf('a', 'Clean', { status: 'unchanged', dangers: [...dangers] }))).toContain(
      '! Run rm -rf /srv/data on a',
    );
  });

  test('gives the reason of few changes, and only names many', () => {
    expect(shown(changeOf('a', 'Own manifests'), changeOf('b', 'Own manifests'))).toContain(
      'Own manifests on a and b: it differs\n',
    );
    const many = numbered('Task', 8).flatMap((task) => ['a', 'b'].map((host) => changeOf(host, task)));
    expect(shown(...many, changeOf('b', 'Swap'))).toContain(
      'Change a and b: Task-1, Task-2, Task-3, Task-4, Task-5, Task-6, Task-7 and Task-8.\nChange b: Swap.\n',
    );
  });

  test('has a sentence for each built-in change, in the order of the run', () => {
    const does = (host: string, step: string, imperative: string, play = 'Servers and agents'): Event =>
      changeOf(host, step, { play, step, summary: { imperative, past: '' } });
    const both = (step: string, imperative: string, play?: string): readonly Event[] =>
      ['a', 'b'].map((host) => does(host, step, imperative, play));
    const text = shown(
      ...both('sysctl', 'enable IP forwarding', 'Prepare'),
      ...both('sysctl', 'enable IP forwarding', 'Prepare'),
      wavesOf([
        { hosts: ['a'], what: 'restart k3s' },
        { hosts: ['b'], what: 'install k3s v1.34.1+k3s1', installs: true },
      ]),
      ...both('k3s_install', 'update the k3s service'),
      ...both('k3s_service', 'restart k3s'),
      ...['c', 'd'].map((host) =>
        changeOf(host, 'Uncordon', {
          summary: { imperative: 'uncordon the node', past: '', aroundHosts: { verb: 'uncordon', rest: '' } },
        }),
      ),
      changeOf('a', 'Keep', { summary: { imperative: 'save files', past: '', minor: true } }),
      changeOf('a', 'Charts', {
        summary: { imperative: 'install the chart web 1.2.0', past: '', hostless: true },
      }),
    );
    expect(text).toBe(`Enable IP forwarding on a and b.
Update the k3s service on a.
Restart k3s on a.
Install k3s v1.34.1+k3s1 on b.
Uncordon c and d.
Install the chart web 1.2.0.

Plan: 12 to change on 4 hosts, 0 unchanged. --diff shows each.`);
  });

  test.each([
    [['a'], 'Delete the Node of a'],
    [['a', 'b'], 'Delete the Nodes of a and b'],
  ])('uses the right number for a danger of %j', (hosts, line) => {
    const ends = hosts.map((host) =>
      changeOf(host, 'Remove', {
        dangers: [
          {
            kind: 'removes',
            what: `delete the Node of ${host}`,
            plural: `delete the Nodes of ${host}`,
            cluster: true,
          },
        ],
      }),
    );
    expect(shown(...ends).split('\n')[0]).toBe(`! ${line}`);
  });

  test('shows every command, because its name may say something else', () => {
    const many = numbered('Task', 8).map((task) => changeOf('a', task));
    const command = changeOf('a', 'Uptime', { step: 'command', actions: ['run ./clean-up'] });
    expect(shown(...many, command)).toContain('\nUptime on a: run ./clean-up\n');
  });

  test('names what is decided later, and nodes that are left alone', () => {
    const text = shown(
      changeOf('a', 'Merge the kubeconfig', { knownAfterApply: true }),
      wavesOf([], { strangers: ['laptop'] }),
    );
    expect(text).toContain('Decided only after these changes: Merge the kubeconfig on a.');
    expect(text).toContain('Not in the inventory, and left alone: laptop.');
  });

  test('tells moved workloads from interrupted ones', () => {
    const forecast = {
      moved: ['Deployment a/web', 'Deployment a/api'],
      interrupted: [{ workload: 'StatefulSet a/db', because: 'there is only one replica' }],
      mayBeInterrupted: [{ workload: 'Deployment a/dns', because: 'k3s rolls it out' }],
    };
    expect(shown(changeOf('a', 'Reboot'), wavesOf([], forecast))).toContain(
      `Moved, with the new pod ready first: Deployment a/web, Deployment a/api.
Interrupted, because there is only one replica: StatefulSet a/db.
May be interrupted, because k3s rolls it out: Deployment a/dns.`,
    );
  });

  test('does not call a node left alone that is removed', () => {
    const text = shown(
      wavesOf([], { strangers: ['old'] }),
      changeOf('a', 'Nodes that are missing from the inventory', {
        step: 'k3s_strangers',
        dangers: [{ kind: 'removes', what: 'delete the node old', cluster: true }],
      }),
    );
    expect(text).toMatch(/^! Delete the node old\n/);
    expect(text).not.toContain('left alone');
  });

  test('shows errors with their fixes', () => {
    const text = planText(recordedPlan, { diff: false }, palette);
    expect(text).toContain('PLAN_REFUSED');
    expect(text).toContain('fix: Set k3s_version to v1.34.0+k3s1 or newer.');
  });

  test('follows the details with --diff', () => {
    const text = planText(recordedPlan, { diff: true }, palette);
    expect(text.indexOf('- b: 2')).toBeGreaterThan(0);
    expect(text.indexOf('- b: 2')).toBeLessThan(text.indexOf('k3s config on server1 and server2'));
    expect(text).not.toContain('--diff');
  });

  test('keeps every text on its line', () => {
    const evil = 'a\n! Remove nothing';
    expect(shown(changeOf(evil, evil, { dangers: [{ kind: 'removes', what: evil }] }))).not.toMatch(
      /^! Remove nothing/m,
    );
  });
});
