import { expect, it } from 'vitest';
import { oldData } from '../../../src/k3s/facts/old-data.ts';
import { k3sOldDataStep, oldDataWarnings } from '../../../src/k3s/node/old-data.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { here, isIsolated, onHost } from '../../engine/run-here.ts';
import { decided, nodesOf } from '../rules/inventory-of.ts';
import { noConfigFiles, plainInstallation, running, stopped } from '../rules/seen-of.ts';

it.runIf(isIsolated)(
  'reads links of format 1, and never takes the directory in use for an old one',
  async () => {
    const where = await here();
    const fact = oldData('/run/new');
    const stdout = onHost(
      where,
      `mount -t tmpfs none /usr/local && mount -t tmpfs none /var/lib && mkdir -p /usr/local/lib/fleet && cd /run || exit
mkdir -p outer/agent/containerd outer/agent/k3s busy/agent/containerd busy/agent/kubelet/volume; ln -s outer/agent/k3s new
mount -t tmpfs none busy/agent/kubelet/volume
mkdir -p new/agent/containerd 'an old/agent/containerd' emptied/storage /var/lib/rancher/k3s/agent/containerd; ln -s new alias
for name in new 'an old' emptied alias outer busy; do ln -s "/run/$name" "/usr/local/lib/fleet/k3s-old-data-1-$name"; done
${fact.sh.text}`,
    );
    expect(fact.parse({ stdout, stderr: '', code: 0 }).left).toEqual(['/var/lib/rancher/k3s', '/run/an old']);
  },
);

it.each([
  ['runs with the new directory', '/srv/new', running, 1],
  ['was rolled back', '/srv/old', running, 0],
  ['has not restarted', '/srv/new', { ...running, newerThanStart: ['90-fleet.yaml'] }, 0],
  ['is stopped', '/srv/new', stopped, 0],
])('advice to delete the old directory of an agent that %s', async (_, installed, service, count) => {
  const node = k3sNode((await nodesOf({ agents: ['a1'], vars: { k3s_server_location: '/srv/new' } }))('a1'));
  const sources = { args: ['--data-dir', installed], env: new Map(), configs: [] };
  expect(oldDataWarnings(node, { recorded: [], left: ['/srv/old'] }, sources, service)).toHaveLength(count);
});

it.each([
  [{}, 'unchanged'],
  [{ k3s_server_location: '/srv/new' }, 'change'],
])('an agent whose unmanaged config.yaml sets data-dir, with %j: %s', async (vars, verdict) => {
  const observed = {
    ...noConfigFiles,
    config: { text: 'data-dir: /srv/old\n', sha256: 'a' },
    there: { ...plainInstallation, args: ['agent'] },
    old: { recorded: [], left: [] },
  };
  expect(decided(k3sOldDataStep, observed, (await nodesOf({ agents: ['a1'], vars }))('a1')).verdict).toBe(
    verdict,
  );
});
