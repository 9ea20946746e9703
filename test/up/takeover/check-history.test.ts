import { expect, test } from 'vitest';
import { takeoversOf, violationsOf } from './check-history.ts';
import { type FaultKind, type History, historyText, type NodeRecord, type TestRecord } from './history.ts';

type Records = readonly (NodeRecord | TestRecord)[];

const servers = ['s1', 's2', 's3'];

/** Each entry happens at the second of its index. */
function historyOf(records: readonly Records[]): History {
  return {
    servers,
    initial: { 's1 flag': 'old' },
    entries: records.flat().map((record, at) => ({ ...record, at })),
  };
}

const locks = (run: string, nodes = servers): Records => nodes.map((node) => ({ kind: 'locked', run, node }));
const unlocks = (run: string, nodes = servers): Records =>
  nodes.map((node) => ({ kind: 'unlocked', run, node }));
const acts = (run: string, beganAt = 0): Records => [
  { kind: 'command', run, node: 'agent', command: 'mv a b', beganAt },
];
const stops = (node: string): Records => [{ kind: 'stopped', node }];
const starts = (node: string): Records => [{ kind: 'started', node }];
const flag = (value: string): Records => [{ kind: 'state', node: 's1', property: 'flag', value }];
const wants = (run: string, value: string): Records => [
  { kind: 'run-started', run, desired: { 's1 flag': value } },
];
const done = (run: string, ...cordoned: string[]): Records => [{ kind: 'done', run, cordoned }];
const fails = (run: string, code: string): Records => [{ kind: 'failed', run, codes: [code], message: '' }];
const suffers = (run: string, fault: FaultKind): Records => [{ kind: 'fault', run, fault }];

test.each<[string, Records[], string[]]>([
  ['released locks', [locks('a'), unlocks('a'), locks('b'), acts('b')], []],
  ['one lock, given up again', [locks('a'), locks('b', ['s1']), unlocks('b', ['s1']), acts('a')], []],
  ['all locks, given back without a change', [locks('a'), locks('b'), unlocks('b'), acts('a')], []],
  ['the locks of all servers', [locks('a'), locks('b')], ['a by b']],
  ['two locks and a change', [locks('a'), locks('b', ['s2', 's3']), acts('b')], ['a by b']],
  ['three runs', [locks('a'), locks('b'), locks('c')], ['a by b', 'b by c']],
])('takeovers: %s', (_name, records, expected) => {
  expect(takeoversOf(historyOf(records)).map(({ from, by }) => `${from} by ${by}`)).toEqual(expected);
});

test.each<[string, Records[]]>([
  [
    'a running action finishes before the next run acts',
    [locks('a'), locks('b'), acts('a', 4), acts('b', 7)],
  ],
  ['a run reports its lost lock', [locks('a'), acts('a'), locks('b'), fails('a', 'LOCK_LOST')]],
  [
    'a run that is cut off fails otherwise',
    [locks('a'), acts('a'), suffers('a', 'drop'), locks('b'), fails('a', 'CONNECTION_LOST')],
  ],
  ['a run is refused', [locks('a'), fails('b', 'LOCKED')]],
  ['a run is killed', [locks('a'), suffers('a', 'kill'), fails('a', 'killed')]],
  ['servers restart in turn, beside an agent', [stops('agent'), stops('s1'), starts('s1'), stops('s2')]],
  ['a run has nothing to change', [wants('a', 'old'), done('a')]],
  [
    'a run reports its success late',
    [wants('a', 'new'), acts('a'), flag('new'), acts('b'), flag('newer'), done('a', 's2')],
  ],
])('correct: %s', (_name, records) => {
  expect(violationsOf(historyOf(records))).toEqual([]);
});

test.each<[string, Records[]]>([
  ['#6: a began an action after b took over at #5', [locks('a'), locks('b'), acts('a', 6)]],
  [
    '#13: a began an action after b took over at #5',
    [locks('a'), locks('b'), acts('b'), unlocks('b'), locks('a'), acts('a', 13)],
  ],
  ['#2: a changed agent after the first change of b', [acts('a'), acts('b'), acts('a')]],
  [
    '#7: b took over, but a failed with TIMED_OUT, not LOCK_LOST',
    [locks('a'), acts('a'), suffers('a', 'pause'), locks('b'), fails('a', 'TIMED_OUT')],
  ],
  [
    '#4: nobody took over, but a failed with LOCK_LOST',
    [locks('a'), suffers('a', 'pause'), fails('a', 'LOCK_LOST')],
  ],
  [
    '#7: nobody took over, but b failed with TIMED_OUT',
    [locks('a'), suffers('a', 'kill'), locks('b'), fails('b', 'TIMED_OUT')],
  ],
  ['#1: s1 and s3 are down together', [stops('s1'), stops('s3')]],
  ['#1: a succeeded, but s1 flag is old, not new', [wants('a', 'new'), done('a')]],
  [
    '#4: a succeeded, but s1 flag is new, not old',
    [wants('a', 'old'), acts('b'), flag('new'), acts('a'), done('a')],
  ],
  ['#2: a succeeded, but s2 is down', [stops('s2'), wants('a', 'old'), done('a')]],
  ['#1: a succeeded, but s2 is cordoned', [wants('a', 'old'), done('a', 's2')]],
])('violation %s', (violation, records) => {
  expect(violationsOf(historyOf(records))).toEqual([violation]);
});

test('a history is printed with the numbers that violations name', () => {
  expect(historyText(historyOf([acts('a'), flag('new')])).split('\n')).toEqual([
    '#0     0.00 a      agent    mv a b (action began at 0.00)',
    '#1     1.00        s1       STATE "flag" "new"',
  ]);
});
