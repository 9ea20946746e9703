import { expect, it } from 'vitest';
import { noTraces } from '../../../src/k3s/facts/traces.ts';
import { k3sLeftovers, k3sLeftoversStep } from '../../../src/k3s/removal/leftovers.ts';
import { MovedRoot } from '../node/moved-root.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';

const ofEveryK3s = {
  '/bin/getent': 'echo ops:x:1000:1000::/srv/ops:/bin/sh',
  '/var/log/pods/kube-system_coredns-64fd4b4794-x7k2p_0b7c6f0e-3a51-4d0c-9f5e-2f1f6a8d9c11/coredns/0.log': '',
  [`/var/log/containers/coredns-64fd4b4794-x7k2p_kube-system_coredns-${'ab'.repeat(32)}.log`]: '',
  '/srv/ops/.kube/cache/http/0a1b': '',
};

async function reported(files: Readonly<Record<string, string>>) {
  const left = new MovedRoot(files).ask(k3sLeftovers('/var/lib/rancher/k3s', 'ops'));
  return decided(k3sLeftoversStep, { left, traces: noTraces }, (await nodesOf())('s1'));
}

it('the logs of pods and the cache of kubectl cause no warning', async () => {
  expect(await reported(ofEveryK3s)).toEqual({
    verdict: 'unchanged',
    because: 'only logs or caches are left, in /var/log/pods, /var/log/containers, /srv/ops/.kube',
  });
});

it.each([
  ['/var/log/pods', 'notes.txt'],
  ['/srv/ops/.kube', 'config'],
  ['/etc/cni/net.d', '.10-calico.conflist'],
])('%s is reported if it has %s', async (directory, name) => {
  expect(await reported({ ...ofEveryK3s, [`${directory}/${name}`]: '' })).toMatchObject({
    warning: { code: 'LEFT_BEHIND', message: `s1 still has ${directory}` },
  });
});
