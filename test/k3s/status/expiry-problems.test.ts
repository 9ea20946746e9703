import { expect, test } from 'vitest';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { nodeExpiryProblems } from '../../../src/k3s/status/expiry-problems.ts';
import { nodesOf } from '../rules/inventory-of.ts';

test.each([
  ['leaves', 'client-admin.crt', 30, []],
  ['leaves', 'client-admin.crt', 29, [['CERTIFICATE_ENDS', true]]],
  ['leaves', 'not-of-k3s.crt', 29, [['CERTIFICATE_ENDS', false]]],
  ['authorities', 'server-ca.crt', 30, []],
  ['authorities', 'server-ca.crt', 29, [['AUTHORITY_ENDS', true]]],
  ['authorities', 'server-ca.crt', -1, [['CA_EXPIRED', true]]],
])('%s: %s with %i days left', async (kind, file, days, expected) => {
  const node = k3sNode((await nodesOf({}))('s1'));
  const expiry = { path: `/var/lib/rancher/k3s/server/tls/${file}`, at: new Date(), days, lifetimeDays: 365 };
  const problems = nodeExpiryProblems([{ node, found: { leaves: [], authorities: [], [kind]: [expiry] } }]);
  expect(problems.map(({ problem, isFailure }) => [problem.code, isFailure])).toEqual(expected);
});
