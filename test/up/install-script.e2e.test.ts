// @module-tag variant: further cases of test/up/techno-tim.e2e.test.ts
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';
import type { NodeFamily } from '../fleet/image.ts';
import { defaultK3sVersion, k3sArtifacts, realReleases } from '../fleet/k3s-artifacts.ts';
import { type Ended, ofKind } from './fleet-cli.ts';
import { type Lab, on, startLab } from './lab.ts';

/** Takes over clusters that k3s' install script has made. It also runs on real releases of k3s. */

const token = 'token-of-the-first-owner';
const disabled = '--disable traefik --disable servicelb --disable=metrics-server,local-storage';

function install(lab: Lab, node: string, variables: string, args: string): Promise<string> {
  return on(
    lab,
    node,
    `set -e; images=/var/lib/rancher/k3s/agent/images; mkdir -p $images /usr/local/bin
cp /release/k3s-airgap-images-amd64* $images; install /release/k3s /usr/local/bin/k3s
INSTALL_K3S_SKIP_DOWNLOAD=true ${variables} timeout 400 sh /install.sh ${args}`,
  );
}

const removals = ({ events }: Ended): readonly string[] =>
  ofKind(events, 'task-finished').flatMap(({ host, dangers = [] }) =>
    dangers.filter(({ kind }) => kind === 'removes').map(({ what }) => `${host}: ${what}`),
  );

async function pasteAdvice(lab: Lab, { events }: Ended): Promise<void> {
  const directory = path.join(lab.nodes.directory, 'host_vars');
  await mkdir(directory, { recursive: true });
  for (const { code, host, fix } of ofKind(events, 'host-failed').map(({ host, error }) => ({
    ...error,
    host,
  })))
    if (code === 'SETTINGS_NOT_IN_INVENTORY')
      await writeFile(path.join(directory, `${host}.yml`), fix?.match(/^ {2}.*/gm)?.join('\n') ?? '');
}

/** The install script alone does not get a real k3s running on the imitated Alpine. */
const families: readonly NodeFamily[] = realReleases() === undefined ? ['debian', 'alpine'] : ['debian'];

test.each(families)('%s: the lines of the refusal keep every setting', async (family) => {
  const { directory, installScript } = await k3sArtifacts();
  await using lab = await startLab({
    servers: 1,
    agents: 1,
    family,
    user: 'root',
    mounts: { '/release': path.join(directory, defaultK3sVersion), '/install.sh': installScript },
    vars: { api_endpoint: null, token: null, agent_config_yaml: 'node-label: [disk=ssd]' },
  });
  const { address } = lab.nodes.node('server-1');
  await on(
    lab,
    'agent-1',
    `mkdir -p /etc/rancher/k3s && printf 'node-label: [disk=ssd]\\nkubelet-arg: [max-pods=77]\\n' > /etc/rancher/k3s/config.yaml`,
  );
  // As `k3sup install --cluster` and `k3sup join` call it.
  const exec = `server --cluster-init --tls-san ${address} ${disabled}`;
  await install(lab, 'server-1', `K3S_TOKEN=${token} K3S_KUBECONFIG_MODE=640 INSTALL_K3S_EXEC='${exec}'`, '');
  await install(
    lab,
    'agent-1',
    `K3S_URL=https://${address}:6443 K3S_TOKEN=${token}`,
    `--kubelet-arg 'eviction-hard=memory.available<50Mi'`,
  );
  // k3s records its flags, config files and variables in these annotations.
  const settings = (): Promise<string> =>
    on(lab, 'server-1', `k3s kubectl get nodes -o json | grep -E '"k3s.io/node-(args|env)"'`);
  await expect.poll(settings, { timeout: 300_000, interval: 2000 }).toMatch(/max-pods=77.*traefik/s);
  const before = await settings();

  const first = await lab.cli.plan({ expect: 2 });
  expect(removals(first).toSorted()).toEqual([
    'agent-1: remove "kubelet-arg: max-pods=77" from /etc/rancher/k3s/config.yaml',
    'agent-1: remove --kubelet-arg=eviction-hard=memory.available<50Mi from the k3s service',
    'server-1: remove --disable=metrics-server,local-storage from the k3s service',
    'server-1: remove --disable=servicelb from the k3s service',
    'server-1: remove --disable=traefik from the k3s service',
    `server-1: remove --tls-san=${address} from the k3s service`,
  ]);
  expect(first.stdout).not.toContain(token);

  const refused = await lab.cli.up({ expect: 1 });
  expect(ofKind(refused.events, 'task-started')).toEqual([]);
  expect(refused.stdout).not.toContain(token);
  await lab.cli.run(['upgrade', '--yes'], { expect: 1 });

  await pasteAdvice(lab, refused);
  await lab.cli.run(['validate'], { expect: 0 });
  const second = await lab.cli.plan();
  expect(removals(second)).toEqual([]);
  expect(second.stdout).not.toContain('SETTINGS_NOT_IN_INVENTORY');
  await lab.cli.up();
  expect(await settings()).toBe(before);
  await lab.cli.plan({ expect: 0 });

  // A saved plan may drop a flag. After that the unit is fleet's.
  const withArgs = (args: string): Promise<void> =>
    writeFile(path.join(lab.nodes.directory, 'host_vars', 'server-1.yml'), `extra_server_args: ${args}`);
  await withArgs(`${disabled} --tls-san other.example.org`);
  await lab.cli.up({ expect: 1 });
  const { stdout } = await lab.cli.run(['plan', '--out', 'drop.plan'], { expect: 2 });
  expect(stdout).toContain(`! Remove --tls-san=${address}`);
  await lab.cli.run(['up', 'drop.plan', '--yes'], { expect: 0 });
  expect(await on(lab, 'server-1', 'stat -c %a /etc/rancher/k3s/k3s.yaml')).toBe('640');
  await withArgs(disabled);
  expect(removals(await lab.cli.plan({ expect: 2 }))).toEqual([]);
});
