import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { drainScript } from '../../../src/k3s/node/drain-script.ts';
import { k3sNode } from '../../../src/k3s/node/node.ts';
import { kubectl } from '../../../src/k3s/rules/paths.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const violation = "Cannot evict pod as it would violate the pod's disruption budget.";

test.each<[string, string, RegExp, string?]>([
  ['instance-manager-12e7551e', 'longhorn-system', /last healthy replica.*node-drain-policy/],
  ['instance-manager-r-5f1c', 'storage', /last healthy replica/],
  ['web-7d9c6b8f5-x2k4q', 'shop', /add a replica/],
  ['vm-1', 'shop', /^An admission webhook/, 'admission webhook "vm" denied the request: migrating'],
])('the advice for a refusal to evict %s in %s', async (pod, namespace, advice, cause = violation) => {
  const script = drainScript(k3sNode((await nodesOf())('s1')), 's1', 'reboot', false).text;
  const refusal = `error when evicting pods/"${pod}" -n "${namespace}" (will retry after 5s): ${cause}`;
  const { status, stderr } = spawnSync(
    'sh',
    [
      '-c',
      `timeout() { shift 2; "$@"; }; kubectl() { [ "$1" != drain ] || { echo "$REFUSAL"; return 1; }; }\n${script.replaceAll(kubectl.text, 'kubectl')}`,
    ],
    { encoding: 'utf8', env: { PATH: process.env.PATH, REFUSAL: refusal } },
  );
  expect([status, stderr.trim().split('\n').at(-1)]).toEqual([1, expect.stringMatching(advice)]);
});
