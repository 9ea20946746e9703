import { join } from 'node:path';
import { expect, test } from 'vitest';
import { headOf } from '../../../src/k3s/checkout/head.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { gitIn, repository } from '../../gitops/since/repository.ts';

test.each([
  ['a branch', ['status'], '.'],
  ['a packed branch', ['pack-refs', '--all'], '.'],
  ['a detached HEAD', ['switch', '--detach'], '.'],
  ['a linked worktree', ['worktree', 'add', 'linked'], 'linked'],
])('HEAD of %s is the one that git reports', (_name, args, directory) => {
  const clone = repository({ 'clusters/a.yml': '' });
  gitIn(clone, ...args);
  const top = join(clone, directory);
  expect(headOf([join(top, 'clusters/a.yml')])).toEqual({
    top,
    commit: gitIn(top, 'rev-parse', 'HEAD').trim(),
  });
});

test('a host list and a directory outside of git have no HEAD', () => {
  expect(headOf(['a,b', emptyFolder()])).toBeUndefined();
});
