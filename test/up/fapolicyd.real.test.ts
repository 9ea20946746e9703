import { expect, test, vi } from 'vitest';
import type { Finding } from '../../src/k3s/preflight/finding.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../fleet/k3s-artifacts.ts';
import { startVirtualNode } from '../fleet/virtual-node.ts';
import { FleetCli } from './fleet-cli.ts';

/** The real fapolicyd, which needs a kernel of its own, with the rules that RHEL installs ("known-libs"). */

const data = '/var/lib/rancher/k3s/data';
/** As k3s does it: one program that no package has installed runs another in the data directory. */
const likeK3s = `/usr/local/bin/untrusted ${data}/untrusted`;
const restart = `systemctl restart fapolicyd && timeout 900 sh -c 'until grep -qs ^fanotify /proc/$(cat /run/fapolicyd.pid)/fdinfo/*; do sleep 1; done'`;

test('fleet check names what fapolicyd denies, and its advice allows it', async () => {
  const airgap = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
  await using node = await startVirtualNode({ vars: { airgap_dir: airgap } });
  const cli = await FleetCli.make(node.directory, node.inventoryPath);
  const findings = async (): Promise<readonly Finding[]> => {
    const { stdout } = await cli.run(['check', '--output', 'json'], { env: { FLEET_TIMEOUT_FACTOR: '10' } });
    const all = (JSON.parse(stdout) as { findings: Finding[] }).findings;
    return all.filter(({ check }) => check === 'fapolicyd' || check === 'access');
  };
  await node.run(`set -e; mkdir -p ${data}; cp /usr/bin/env /usr/local/bin/untrusted; cp /usr/bin/true ${data}/untrusted
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends fapolicyd
mkdir -p /etc/fapolicyd/rules.d; cd /usr/share/fapolicyd/sample-rules
cp 10-* 20-* 21-* 30-* 40-* 41-* 42-* 70-* 72-* 90-* 95-* /etc/fapolicyd/rules.d
${restart}`);
  await vi.waitFor(
    async () => expect((await node.exec(likeK3s)).stderr).toContain('Operation not permitted'),
    { timeout: 300_000, interval: 2000 },
  );
  const [finding] = await findings();
  expect(finding).toMatchObject({ check: 'fapolicyd', severity: 'error' });

  const rules = finding?.fix.match(/allow perm=[^"]*/g) ?? [];
  await node.run(`echo '${rules.join('\n')}' > /etc/fapolicyd/rules.d/25-k3s.rules && ${restart}`);
  await vi.waitFor(
    () => node.run('cp /usr/bin/true /opt/untrusted && ! /usr/local/bin/untrusted /opt/untrusted'),
    { timeout: 300_000, interval: 2000 },
  );
  await node.run(likeK3s);
  expect(await findings()).toEqual([]);
});
