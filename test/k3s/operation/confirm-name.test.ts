import { expect, it } from 'vitest';
import { confirmByNameAndApply, type PreparedRun } from '../../../src/k3s/operation/run.ts';

// An accepted name leads to the question, which nobody can answer here.
it.each([
  ['shop', 'NOBODY_TO_ASK', []],
  [
    'k3s-ansible',
    'NOBODY_TO_ASK',
    [{ code: 'OLD_CLUSTER_NAME', message: expect.stringContaining('"shop"') }],
  ],
  ['lab', 'NOBODY_TO_ASK', [{ code: 'OLD_CLUSTER_NAME', fix: 'Write shop instead of lab.' }]],
  ['other', 'WRONG_CLUSTER', []],
])(
  'the cluster lab with the context shop and the default cluster_context, confirmed as %s',
  async (clusterName, code, warnings) => {
    const run = {
      ...({ command: 'reset' } as PreparedRun),
      shownName: async () => 'shop',
      clusterName: 'lab',
      clusterContext: 'k3s-ansible',
    };
    const events: unknown[] = [];
    const context = { emit: (event: unknown) => events.push(event), signal: new AbortController().signal };
    await expect(
      confirmByNameAndApply(run, { summary: '', question: '' }, { clusterName }, context),
    ).rejects.toMatchObject({ code });
    expect(events).toMatchObject(warnings.map((warning) => ({ warning })));
  },
);
