/** The four playbooks of k3s-ansible, each twice, from an airgap folder. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { airgapFolder, k3sArtifacts, testedReleases } from '../test/fleet/k3s-artifacts.ts';
import { comparePlaybooks, type PlaybookRun } from './checkout-playbooks.ts';
import { withoutAddons } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

/** @throws Error if the flag names no checkout */
export function checkoutOf(flag: string | undefined): string {
  if (flag !== undefined && existsSync(path.join(flag, 'playbooks', 'site.yml'))) return path.resolve(flag);
  throw new Error('--checkout must name a checkout of k3s-io/k3s-ansible, which has playbooks/site.yml');
}

/** Returns Markdown. With FLEET_TEST_K3S_DIR it installs a real k3s, else the stand-in. */
export async function k3sAnsible(
  workbench: Workbench,
  options: {
    readonly checkout: string;
    readonly servers: number;
    readonly rounds: number;
  },
): Promise<string> {
  const { checkout, servers, rounds } = options;
  const { first, patch } = testedReleases;
  const artifacts = await k3sArtifacts([first, patch]);
  const runs: PlaybookRun[] = [];
  // Reboots come before upgrades: an upgrade from an airgap folder to the installed version leaves the service disabled.
  for (const name of ['site.yml', 'reboot.yml', 'upgrade.yml', 'reset.yml']) {
    const version = name === 'upgrade.yml' ? patch : first;
    const vars = {
      k3s_version: version,
      airgap_dir: await airgapFolder(artifacts, version),
      server_config_yaml: withoutAddons,
    };
    runs.push(...[name, `${name} again`].map((label) => ({ label, playbook: `playbooks/${name}`, vars })));
  }
  const figures = await comparePlaybooks(workbench, {
    checkout,
    nodes: { servers, agents: 2 },
    runs,
    rounds,
  });
  return `\n### k3s-ansible, ${servers} + 2 nodes, ${first} to ${patch}\n\n${figures}`;
}
