import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { repositoryRoot } from '../fleet/docker.ts';
import { defaultK3sVersion, k3sArtifacts, realReleases } from '../fleet/k3s-artifacts.ts';
import { startReleaseServer } from '../fleet/release-server.ts';
import { startLab } from './lab.ts';

/** What depends on the machine's speed is left out: waits, starting add-ons, the duration, and which hosts share a line. */
function lasting(log: string): readonly string[] {
  return (
    log
      .trimEnd()
      .split('\n')
      .filter((line) => !/(^|: )([Ss]till |waiting up to )/.test(line))
      // The stand-in has no pod network.
      .filter((line) => realReleases() !== undefined || !line.startsWith('Untested in the pod network'))
      .flatMap((line) => {
        const [, hosts, change] = /^((?:\w+-\d(?:, )?)+): (.*)/.exec(line) ?? [];
        return (
          hosts?.split(', ').map((host) => `${host}: ${change}`) ??
          line.replace(/ changed, .*\)$/, ' changed)')
        );
      })
      .sort()
  );
}

test("the README's inventory makes a cluster, with the output that the README shows", async () => {
  const readme = await readFile(path.join(repositoryRoot, 'README.md'), 'utf8');
  const block = (language: string): string =>
    (new RegExp(`\`\`\`${language}\n([^\`]*)`).exec(readme)?.[1] ?? '').replaceAll(
      /v1\.\d+\.\d+\+k3s\d+/g,
      defaultK3sVersion,
    );
  const [command, ...shown] = block('console').split('\n');
  expect(command).toBe('$ fleet up --yes');

  await using lab = await startLab({ servers: 1, agents: 1 });
  const server = await startReleaseServer({
    artifacts: await k3sArtifacts(),
    addresses: [lab.nodes.network.gateway],
  });
  onTestFinished(() => server.stop());
  const inventory = block('yaml').replaceAll(
    /(\S+): \{ ansible_host: [\d.]+ \}/g,
    (_line, name) => `${name}: { ansible_host: ${lab.nodes.node(name).address} }`,
  );
  await writeFile(path.join(lab.cli.folder, 'inventory.yml'), inventory);
  const { ansible_ssh_private_key_file, ansible_ssh_common_args } = parse(lab.nodes.inventoryText())
    .k3s_cluster.vars;
  const access = {
    ansible_ssh_private_key_file,
    ansible_ssh_common_args,
    artifact_url: `${server.releasesUrl}/download`,
    k3s_install_url: server.installScriptUrl,
  };

  const { stderr, stdout } = await lab.cli.run(['up', '--yes', '-e', JSON.stringify(access)], {
    inventory: null,
    expect: 0,
  });
  expect(lasting((stderr + stdout).replace(lab.cli.home, '/home/you'))).toEqual(lasting(shown.join('\n')));
});
