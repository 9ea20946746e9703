import { type K3sFeature, k3sFeatures } from '../../src/k3s/rules/k3s-features.ts';
import { newestPatches, supportedReleases } from '../../src/k3s/rules/supported-releases.ts';
import { code, page, table } from './markdown.ts';

/** docs/reference/releases.md */
export function releasesPage(): string {
  const { oldest, newest } = supportedReleases;
  const errors = (name: string): string => `[${code(name)}](errors.md#${name.toLowerCase()})`;
  const releases = (firsts: K3sFeature['since']): string => [firsts].flat().join(', ');
  return page('k3s releases', 'src/k3s/rules/supported-releases.ts and k3s-features.ts', [
    `fleet makes clusters of k3s **${oldest} to ${newest}**, every patch of them ([what has run](tested.md#versions-of-k3s)). Write one into \`k3s_version\`.`,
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
    '## Differences between versions',
    `Later minor versions have each feature too. ${oldest} is the first minor version in which no command fails for lack of one. A source is a commit, pull request or file of k3s, unless it names another project.`,
    table(
      ['Feature', 'Kind', 'First releases', 'What fleet does without it', 'Source'],
      Object.values<K3sFeature>(k3sFeatures).map(({ what, kind, brokenSince, since, before, source }) => [
        what,
        kind,
        `${releases(since)}${brokenSince === undefined ? '' : `; also before ${releases(brokenSince)}`}`,
        before,
        source,
      ]),
    ),
    'Your settings are checked against separate tables: [k3s flags and their values, and the flags of Kubernetes components](../validate.md), and [etcd versions and removed APIs](../upgrades.md).',
    '## A cluster of an older release that has to be built again',
    `For example, to restore a snapshot of it. Install the first server by hand with that release and the old token, as [k3s documents](https://docs.k3s.io/installation/configuration) (\`INSTALL_K3S_VERSION\`, \`K3S_TOKEN\`, \`server --cluster-init\`). Then \`fleet up\` treats it as a running cluster, and \`fleet snapshot restore\` works on it.`,
  ]);
}
