import { expect, test } from 'vitest';
import type { Task } from '../../../src/engine/play.ts';
import { summarizeChange } from '../../../src/k3s/operation/summarize-change.ts';
import { k3sNodeAbsentStep } from '../../../src/k3s/removal/node-absent.ts';

test.each([
  [
    {},
    { past: 'removed the node from the cluster', aroundHosts: { verb: 'remove', rest: 'from the cluster' } },
  ],
  [{ node: 'agent-7' }, { past: 'removed agent-7 from the cluster', hostless: true }],
])('the summary of a removal with %j names the node that leaves', (args, summary) => {
  const task = { step: k3sNodeAbsentStep } as unknown as Task;
  expect(summarizeChange({ task, args, change: undefined })).toMatchObject(summary);
});
