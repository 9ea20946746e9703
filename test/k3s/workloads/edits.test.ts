import { expect, it } from 'vitest';
import type { ShortDiff } from '../../../src/engine/diff.ts';
import { editsIn, idOf } from '../../../src/k3s/workloads/edits.ts';

const yaml = (after: string, before = 'debug: true'): ShortDiff => ({
  subject: 'config.yaml',
  syntax: 'yaml',
  before,
  after,
});
const flags = (after: string): ShortDiff => ({
  subject: 'arguments of k3s-agent',
  syntax: 'list',
  before: '',
  after,
});
const harmful = editsIn([yaml('debug: true\nkubelet-arg+: [max-pods=1]')]);

it.each<[string, ShortDiff, boolean]>([
  ['with a comment, in another order', yaml('# again\nkubelet-arg:\n- "max-pods=1"\ndebug: true'), true],
  ['beside another edit', yaml('kubelet-arg+: [v=2, max-pods=1]'), true],
  ['on a node with other settings', yaml('kubelet-arg: max-pods=1', 'kubelet-arg: max-pods=50'), true],
  ['as a flag', flags('--kubelet-arg max-pods=1'), true],
  ['as a flag in one word', flags('--kubelet-arg=max-pods=1'), true],
  ['with another value', yaml('debug: true\nkubelet-arg+: [max-pods=100]'), false],
  ['where it is set already', yaml('kubelet-arg: [max-pods=1, v=2]', 'kubelet-arg: [max-pods=1]'), false],
])('a setting %s', (_, diff, isSame) => {
  expect(editsIn([diff]).some((edit) => harmful.map(idOf).includes(idOf(edit)))).toBe(isSame);
});

it('a revert swaps the values, and no edit has one in plain text', () => {
  const revert = editsIn([yaml('debug: true', 'debug: true\nkubelet-arg+: [max-pods=1]')]);
  expect(revert).toEqual(harmful.map(({ setting, from, to }) => ({ setting, from: to, to: from })));
  expect(JSON.stringify(harmful)).not.toContain('max-pods');
});

it('a changed secret and any other file are one edit each', () => {
  const secret = { subject: 'registries', syntax: 'item', before: 'masked', after: 'masked' } as const;
  expect(editsIn([secret, { subject: '/etc/app', before: 'a=1\nb\n', after: 'a=2\nc\n' }])).toHaveLength(2);
});
