import { expect, test } from 'vitest';
import { blockingBudgets, drainFailureText } from '../../../src/k3s/drain/drain-advice.ts';
import { readFrom } from '../../kubernetes/api-with.ts';

const violation = "Cannot evict pod as it would violate the pod's disruption budget.";

test.each<[string, string, RegExp, string?]>([
  ['instance-manager-12e7551e', 'longhorn-system', /last healthy replica.*node-drain-policy/],
  ['instance-manager-r-5f1c', 'storage', /last healthy replica/],
  ['web-7d9c6b8f5-x2k4q', 'shop', /add a replica/],
  ['vm-1', 'shop', /^An admission webhook/, 'admission webhook "vm" denied the request: migrating'],
])('the advice for a refusal to evict %s in %s', (pod, namespace, advice, cause = violation) => {
  const refusal = `error when evicting pods/"${pod}" -n "${namespace}" (will retry after 5s): ${cause}`;
  const text = drainFailureText(`evicting pod ${pod}\n${refusal}\n`, ['budget'], 'uncordoned');
  expect(text.split('\n')).toEqual([
    refusal,
    ...(cause === violation ? ['budget'] : []),
    'uncordoned',
    expect.stringMatching(advice),
  ]);
});

test('a budget is named with its own pods, if it allows no disruption', async () => {
  const budget = (name: string, disruptionsAllowed: number) => ({
    metadata: { namespace: 'shop', name },
    spec: { selector: { matchLabels: { app: name } } },
    status: { disruptionsAllowed },
  });
  const pod = (namespace: string, app: string) => ({
    metadata: { namespace, name: `${app}-0`, labels: { app } },
  });
  const served = {
    '/apis/policy/v1/poddisruptionbudgets': [budget('web', 0), budget('db', 1)],
    '/api/v1/pods?fieldSelector=spec.nodeName=a': [
      pod('shop', 'web'),
      pod('shop', 'db'),
      pod('other', 'web'),
    ],
  };
  expect(await readFrom(served, blockingBudgets('a'))).toEqual([
    'the PodDisruptionBudget shop/web allows no disruptions, and blocks the eviction of web-0 on a',
  ]);
});
