import { expect, it } from 'vitest';
import { confirmByNameAndApply, type PreparedRun } from '../../../src/k3s/operation/run.ts';

// An accepted name leads to the question, which nobody can answer here.
it.each([
  ['shop', 'NOBODY_TO_ASK'],
  ['k3s-ansible', 'WRONG_CLUSTER'],
  ['lab', 'WRONG_CLUSTER'],
])('the cluster lab with the context shop, confirmed as %s: %s', async (clusterName, code) => {
  const run = { ...({ command: 'reset' } as PreparedRun), shownName: async () => 'shop', clusterName: 'lab' };
  const context = { emit: () => {}, signal: new AbortController().signal };
  await expect(
    confirmByNameAndApply(run, { summary: '', question: '' }, { clusterName }, context),
  ).rejects.toMatchObject({ code });
});
