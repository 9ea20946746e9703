import { needs, newestPatches, supportedReleases } from '../../src/k3s/rules/supported-releases.ts';
import { code, page, table } from './markdown.ts';

/** docs/reference/releases.md */
export function releasesPage(): string {
  const { oldest, newest } = supportedReleases;
  const errors = (name: string): string => `[${code(name)}](errors.md#${name.toLowerCase()})`;
  return page('k3s releases', 'src/k3s/rules/supported-releases.ts', [
    `fleet makes clusters of k3s **${oldest} to ${newest}**, every patch of them. Write one into \`k3s_version\`.`,
    table(
      ['Release', 'New cluster', 'Cluster that runs it'],
      [
        [
          `older than ${oldest}`,
          `refused before anything is changed, by \`fleet plan\` too: ${errors('K3S_VERSION_OLD')}`,
          'takes new nodes, and is upgraded one minor version at a time ([upgrades](../upgrades.md#several-minor-versions))',
        ],
        [`${oldest} to ${newest}`, 'yes', 'yes'],
        [
          `newer than ${newest}`,
          `a warning: ${errors('K3S_VERSION_NEW')}. Settings are checked against ${newest}`,
          'the same',
        ],
      ],
    ),
    `fleet knows all settings up to ${newestPatches.map(({ text }) => text).join(', ')}. In [newer releases](../validate.md#newer-k3s-releases), an unknown setting is only a warning.`,
    `## Why not older than ${oldest}`,
    `${oldest} is the first minor version of which every release has what fleet relies on:`,
    table(
      ['What', 'First release', 'Without it fails'],
      needs.map(({ what, command, since }) => [what, since, code(command)]),
    ),
    'On an older version, fleet assumes that an etcd member votes if its node is Ready.',
    '## A cluster of an older release that has to be built again',
    `For example, to restore a snapshot of it. Install the first server by hand with that release and the old token, as [k3s documents](https://docs.k3s.io/installation/configuration) (\`INSTALL_K3S_VERSION\`, \`K3S_TOKEN\`, \`server --cluster-init\`). Then \`fleet up\` treats it as a running cluster, and \`fleet snapshot restore\` works on it.`,
  ]);
}
