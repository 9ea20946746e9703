import { describe, expect, test } from 'vitest';
import type { Event, EventOf } from '../../src/engine/event.ts';
import { createPalette } from '../../src/ui/color.ts';
import { planComment } from '../../src/ui/plan-comment.ts';
import { briefPlanText, planText } from '../../src/ui/plan-summary-text.ts';
import { type ShownValues, valueLines } from '../../src/ui/value-lines.ts';
import { changeOf, numbered } from './planned-rollout.ts';
import { stamp } from './recorded-run.ts';

const shown = (events: readonly Event[], diff = false): string =>
  planText(stamp(events), { diff }, createPalette(false));

const builtIn = (host: string, more: Partial<EventOf<'task-finished'>>): Event =>
  changeOf(host, 'Labels', { summary: { imperative: 'update labels', past: '' }, ...more });

const labels = (host: string, ...added: readonly string[]): Event =>
  builtIn(host, { shortDiff: [{ subject: `labels of ${host}`, syntax: 'list', after: added.join('\n') }] });

test.each<[ShownValues['syntax'], string | undefined, string | undefined, readonly string[]]>([
  ['yaml', undefined, 'disable: [traefik, servicelb]\n', ['+ disable: traefik', '+ disable: servicelb']],
  ['yaml', 'a: {b: 010}\nc: x\n', 'a:\n  b: 8\n', ['~ a.b: 010 → 8', '- c: x']],
  ['yaml', 'a: x\n', 'a: [x, y]\n', ['+ a: y']],
  ['yaml', 'a: [{n: 1}]\n', 'a: [{n: 2}]\n', ['~ a[0].n: 1 → 2']],
  ['yaml', 'a: 1\n', '# why\na: 1\n', ['+ # why']],
  ['yaml', undefined, 'a: &a [*a]\n', ['+ a: &a [*a]']],
  ['yaml', 'a: old\nb: {c: old}\n', 'a: [secret]\nb: [secret]\n', ['~ a: [secret]', '+ b: [secret]']],
  ['list', '--a=old\n--b', '--a=[secret]\n--b', ['- --a=[secret]', '+ --a=[secret]']],
  [undefined, 'alice old\n', 'bob [secret]\n', ['- [secret]', '+ bob [secret]']],
  ['list', '--a=1', '--b=[secret]', ['- --a=1', '+ --b=[secret]']],
  ['yaml', 'a: 1\nb: "false"\n', 'a: 2\nb: false\n', ['~ a: 1 → 2', '~ b: "false" → false']],
  ['yaml', 'a: 1\nb: [x]\n', 'a: 2\nb: x\n', ['~ a: 1 → 2', '~ b: [x] → x']],
  ['yaml', 'a.b: 1\n', 'a: {b: 1}\n', ['+ a.b: 1', '- "a.b": 1']],
  ['item', 'A', 'A=1', ['~ A=1']],
  [undefined, '0', '1', ['~ name: 0 → 1']],
  [undefined, 'a\nold\n', '[secret]', ['- [secret]', '- [secret]', '+ [secret]']],
])('the values of %s %j and %j', (syntax, before, after, lines) => {
  const found = valueLines({ subject: 'name', syntax, before, after });
  expect(found.map(({ mark, text }) => `${mark} ${text}`)).toEqual(lines);
});

describe('values in a short plan', () => {
  test('stand below the hosts that get them', () => {
    expect(shown([labels('a', 'zone=1', 'disk=ssd'), labels('b', 'disk=ssd')])).toContain(
      'Update labels on a and b.\n  + disk=ssd\n  On a:\n    + zone=1\n',
    );
  });

  test('are few for 200 hosts with a value each', () => {
    const text = shown(numbered('agent', 200).map((host) => labels(host, 'disk=ssd', `name=${host}`)));
    expect(text.split('\n')).toHaveLength(11);
    expect(text).toContain('\n  … 197 more lines on 197 hosts: see --diff\n');
  });

  test('of a long file or line are counted, and --diff has them', () => {
    const after = `${'x'.repeat(200)}\n${numbered('line', 49).join('\n')}\n`;
    const events = [changeOf('a', 'Page', { diff: [{ subject: '/srv/page', after }] })];
    expect(shown(events)).toContain('  + line-11\n  … 38 more lines and 40 more characters: see --diff\n');
    expect(shown(events, true)).toContain('line-49');
  });

  test('omit a whole file of a built-in task', () => {
    expect(shown([builtIn('a', { diff: [{ subject: '/etc/unit', after: '[Unit]\n' }] })])).not.toContain(
      'Unit',
    );
  });

  test('are marked if the task is not decided yet', () => {
    expect(shown([{ ...labels('a', 'disk=ssd'), knownAfterApply: true } as Event])).toContain(
      'Update labels on a (known after apply).\n  + disk=ssd\n',
    );
  });

  test('stay text on a terminal and in a comment', () => {
    const events = [labels('a', '\u001b[2J```')];
    expect(shown(events)).not.toContain('\u001b');
    expect(planComment([{ name: 'lab', events: stamp(events) }])).toMatch(
      /- Update labels on a\.\n {2}````diff\n {2}\+ .*```\n {2}````\n/,
    );
  });
});

test('a plan names the files on the control node', () => {
  const events = [
    builtIn('a', { localFiles: ['/me/token'] }),
    builtIn('b', { localFiles: ['/me/config'], knownAfterApply: true }),
  ];
  expect(shown(events)).toContain('Write on the control node: /me/token; if needed, /me/config.\n');
});

test('a plan that deletes snapshots says how to keep one', () => {
  const subject = { type: 'lost-snapshots', values: [] };
  expect(
    shown([builtIn('a', { dangers: [{ kind: 'removes', what: 'delete 3 snapshots', subject }] })]),
  ).toMatch(/^! Delete 3 snapshots on a\n.*fleet snapshot get NAME/s);
});

test('the diff names the hosts of a change, also if the play changes no others', () => {
  expect(shown([labels('a', 'x=1'), labels('b', 'x=1')], true)).toContain('Update labels  a, b\n');
});

describe('a plan with a failed host', () => {
  const failure: Event = {
    kind: 'host-failed',
    host: 'b',
    error: { code: 'REFUSED', message: 'no', host: 'b' },
  };

  test('and no change is no plan', () => {
    expect(shown([failure])).toMatch(/\n\nPlanning failed: there is no plan, and nothing was changed\.$/);
  });

  test('after earlier changes of the same command does not deny them', () => {
    const text = planText(stamp([failure]), { diff: false, followsChanges: true }, createPalette(false));
    expect(text).toMatch(/nothing more was changed\.$/);
  });

  test('and changes is incomplete', () => {
    expect(shown([labels('a', 'x=1'), failure])).toMatch(/The plan is incomplete.*\n\nPlan: 1 to change/);
  });
});

test('the plan of one of many clusters has the values too', () => {
  expect(briefPlanText(stamp([labels('a', 'disk=ssd')]), createPalette(false))).toBe(
    'Update labels on a.\n  + disk=ssd',
  );
});
