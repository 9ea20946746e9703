import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';
import { listed } from '../../core/words.ts';
import { apiVipFix } from './api-vip-fix.ts';
import { exampleMinor, exampleVersion } from './example-version.ts';
import { startupFilesFolder } from './paths.ts';
import { chooseCluster } from './recovery-advice.ts';

export const versionMalformed = declareError('K3S_VERSION_FORM', {
  explanation: `A k3s version is none of the three forms: a release such as ${exampleVersion}, a minor version such as "${exampleMinor}", or a channel.`,
  message: notAVersion,
  fix: ({ version }) =>
    /^v?\d+\.\d+\.\d+(?:[-_. ]k3s\d+)?$/.test(version)
      ? `k3s versions end in +k3sN: perhaps v${version.replace(/^v|[-_. ]k3s\d+$/g, '')}+${/k3s\d+$/.exec(version)?.[0] ?? 'k3s1'}.`
      : `Write a published version, e.g. ${exampleVersion}, or a channel: stable, latest, ${exampleMinor}.`,
  example: { version: 'v1.33.4' },
});

export const versionIsNumber = versionMalformed.variant({
  message: notAVersion,
  fix: 'Write it in quotes ("v1.30"): YAML reads 1.30 as the number 1.3.',
  example: { version: '1.3' },
});

function notAVersion({ version }: { version: string }): string {
  return `${JSON.stringify(version)} is not a k3s version`;
}

export const versionTooNew = declareError('K3S_VERSION_NEW', {
  explanation:
    'The k3s version was released after this version of fleet, which may not know all of its settings and requirements. This is a warning.',
  message: ({ version, newest }: { version: string; newest: string }) =>
    `${version} is newer than ${newest}, the newest minor version that fleet knows: fleet cannot check what has changed since then in settings, feature gates, APIs, add-ons, Traefik or etcd`,
  fix: ({ newest }) =>
    `Upgrade fleet, or set k3s_version to a ${newest} release. To continue anyway, try a test cluster first.`,
  example: { version: 'v1.38.0+k3s1', newest: 'v1.37' },
});

export const minorSkipped = declareError('MINOR_SKIPPED', {
  explanation:
    'A server would skip a minor version, or join servers that are more than one minor version older. `fleet upgrade --upgrade-path auto` upgrades one minor version at a time.',
  message: ({ running, version }: { running: string; version: string; nextMinor: string }) =>
    `${running} runs, and ${version} would skip a minor version of the control plane`,
  fix: ({ nextMinor }) =>
    `Set k3s_version to a ${nextMinor} release first and run fleet up, then continue with the next minor version.`,
  about: ({ version }) => ({ version }),
  example: { running: 'v1.33.4+k3s1', version: 'v1.35.1+k3s1', nextMinor: 'v1.34' },
});

interface Downgrade {
  readonly running: string;
  readonly version: string;
}

const downgradeAdvice = {
  fix: ({ running, version }: Downgrade) =>
    `To stay, set k3s_version: ${running}. To go back to ${version} and lose all changes since the upgrade, run fleet rollback, which shows its plan first.`,
  about: ({ version }: Downgrade) => ({ version }),
};

export const minorDowngrade = declareError('MINOR_DOWNGRADE', {
  explanation:
    'A node would run an older minor version than it runs now, or than the servers that it joins. Kubernetes does not support that.',
  message: ({ running, version }: Downgrade) =>
    `${running} runs, and a control plane cannot go back to ${version}`,
  ...downgradeAdvice,
  example: { running: 'v1.34.1+k3s1', version: 'v1.33.4+k3s1' },
});

export const etcdDowngrade = declareError('ETCD_DOWNGRADE', {
  explanation:
    'The older patch of k3s has an older minor version of etcd, which cannot start once every server has run the newer one.',
  message: ({ running, version, etcdMinor }: Downgrade & { etcdMinor: number }) =>
    `every server has run the etcd of ${running}, so etcd 3.${etcdMinor} in ${version} cannot read their data`,
  ...downgradeAdvice,
  example: { running: 'v1.33.11+k3s1', version: 'v1.33.10+k3s1', etcdMinor: 5 },
});

export const channelsUnreadable = declareError('CHANNELS_UNREADABLE', {
  explanation:
    'The response of the channel server is not the JSON list that maps channels such as stable to k3s versions.',
  message: ({ url }: { url: string }) => `${url} did not answer with a list of channels`,
  fix: 'Give exact versions, or correct the URL (channels_url, --channels-url).',
  library: { fix: 'Give exact versions, or correct the URL (channels_url).' },
  example: { url: 'https://mirror.example.com/channels' },
});

export const channelUnknown = declareError('CHANNEL_UNKNOWN', {
  explanation: 'The channel server has no release for the requested channel or minor version.',
  message: ({ channel }: { channel: string; known: readonly string[] }) => `there is no channel ${channel}`,
  fix: ({ known }) =>
    `Give an exact version, e.g. ${exampleVersion}, or one of the channels ${known.slice(0, 8).join(', ')}.`,
  example: { channel: 'v1.99', known: ['stable', 'latest', 'testing'] },
});

export const imageNameInvalid = declareError('IMAGE_NAME', {
  explanation: 'An image reference does not have the form [REGISTRY/]REPOSITORY[:TAG][@DIGEST].',
  message: ({ image }: { image: string }) => `${JSON.stringify(image)} is not the name of a container image`,
  fix: 'Write for example busybox:1.36, or registry.example.org:5000/shop/web:2.1.',
  example: { image: 'shop/Web:2.1' },
});

export const apiVipMalformed = declareError('API_VIP', {
  explanation: 'The virtual IP is not a valid address, or belongs to a node or to a cluster network.',
  message: ({ value }: { value: string }) => `api_vip is ${JSON.stringify(value)}, which is not an address`,
  fix: apiVipFix,
  example: { value: '192.0.2.100/24' },
});

export const apiVipOfNode = apiVipMalformed.variant({
  message: ({ address, host }: { address: string; host: string }) =>
    `api_vip: ${address} is already the address of ${host}`,
  fix: apiVipFix,
  example: { address: '192.0.2.11', host: 'server1' },
});

export const apiVipInClusterNetwork = apiVipMalformed.variant({
  message: ({ address }: { address: string }) => `api_vip: ${address} is in the pod or service network`,
  fix: apiVipFix,
  example: { address: '192.0.2.100' },
});

export const apiVipTwice = apiVipMalformed.variant({
  message: ({ family }: { family: number }) =>
    `api_vip has two IPv${family} addresses, but only one is allowed`,
  fix: apiVipFix,
  example: { family: 4 },
});

const namedBy = 'names an add-on after the file name up to the first dot';

export const manifestReplacesAddon = declareError('MANIFEST_NAME', {
  explanation: `Because of its file name, k3s would ignore or delete a manifest, or confuse it with another one. k3s ${namedBy}.`,
  message: ({ file, addon }: { file: string; addon: string }) =>
    `${file} would replace the packaged ${addon}, which k3s would then uninstall: k3s ${namedBy}`,
  fix: ({ addon }) => `Give the file another name, such as ${addon}-config.yaml.`,
  example: { file: 'traefik.yaml', addon: 'traefik' },
});

export const manifestNameInvalid = manifestReplacesAddon.variant({
  message: ({ file, addon }: { file: string; addon: string }) =>
    `k3s would never apply ${file}: it ${namedBy}, and ${JSON.stringify(addon)} is not a valid object name`,
  fix: 'Use only lower-case letters, digits and hyphens in the file name.',
  example: { file: 'web_shop.yaml', addon: 'web_shop' },
});

export const manifestsShareAddon = manifestReplacesAddon.variant({
  message: ({ file, other }: { file: string; other: string }) =>
    `${other} and ${file} would delete each other's objects: k3s ${namedBy}, so both are one add-on`,
  fix: 'Use names that differ before the first dot, or put both into one file.',
  example: { file: 'shop.web.yaml', other: 'shop.db.yaml' },
});

export const manifestNameTwice = manifestReplacesAddon.variant({
  message: ({ file }: { file: string }) => `two manifests are called ${file}`,
  fix: 'Rename one of the files.',
  example: { file: 'shop.yaml' },
});

export const manifestDisabled = manifestReplacesAddon.variant({
  message: ({ file }: { file: string; addon: string }) =>
    `k3s would delete ${file} and its objects, because a disabled component has this name`,
  fix: ({ addon }) => `Give the file another name, such as ${addon}-own.yaml.`,
  example: { file: 'traefik.yaml', addon: 'traefik' },
});

export const tokenDiffers = declareError('TOKEN_DIFFERS', {
  explanation:
    'The cluster exists, and would reject a node with this token. `fleet up` never replaces the token of a cluster.',
  message: ({ source }: { source: string }) => `the token in ${source} is not the one that the cluster has`,
  fix: 'Write the cluster’s token there, or remove it: fleet reads the current one. To replace the token of the cluster, run fleet rotate token, which prints the value for the inventory.',
  example: { source: 'the inventory' },
});

export const inventoryTokenDiffers = tokenDiffers.variant({
  message: 'the token in the inventory does not match the cluster token',
  fix: 'Set token to the cluster token, or remove it: fleet reads the current one. To replace the cluster token, run fleet rotate token, which then shows how to update the inventory.',
});

type Servers = readonly string[];

export const twoClusters = declareError('TWO_CLUSTERS', {
  explanation:
    'Servers of the inventory belong to different clusters. fleet cannot know which of them has your workloads.',
  message: ({ largest, others }: { largest: Servers; others: readonly Servers[] }) =>
    `the servers belong to ${others.length + 1} clusters: ${[largest, ...others].map((names) => listed(names)).join('; ')}`,
  fix: chooseCluster,
  example: { largest: ['server1', 'server2'], others: [['server3']] },
});

export const clusterMayBeAway = declareError('CLUSTER_MAY_BE_AWAY', {
  explanation: 'No reachable server has a cluster, but an unreachable host may have it.',
  message: ({ unreachable }: { unreachable: Servers }) =>
    `no reachable server has a cluster, but ${unreachable.join(', ')} might have one: bootstrapping could create a second cluster`,
  fix: 'Bring these servers back, or remove them from the inventory if they no longer exist.',
  example: { unreachable: ['server2'] },
});

export const sqliteBesideEtcd = declareError<'OWN_DATA', { host: string; members: Servers }>('OWN_DATA', {
  explanation:
    'A server runs a separate SQLite cluster, while the others form an etcd cluster or have a SQLite cluster too.',
  message: ({ host, members }) =>
    `${host} has its own cluster on SQLite, and ${members.join(', ')} ${members.length === 1 ? 'has' : 'have'} one on etcd`,
  fix: chooseCluster,
  example: { host: 'server3', members: ['server1', 'server2'] },
});

export const sqliteOnTwoServers = sqliteBesideEtcd.variant<{ host: string; other: string }>({
  message: ({ host, other }) => `${other} and ${host} each have their own cluster on SQLite`,
  fix: chooseCluster,
  example: { host: 'server2', other: 'server1' },
});

export const localFileNotUtf8 = fileUnreadable.variant({
  message: ({ path, reason }: { path: string; reason: string; correction: string }) =>
    `cannot read ${path}: ${reason}`,
  fix: ({ correction }) => correction,
  example: {
    path: 'manifests/shop.yaml',
    reason: `the file is not saved as UTF-8: there is the byte 0xE4, which is "ä" in Windows' ANSI encoding`,
    correction: 'Save the file as UTF-8, for example: iconv -f WINDOWS-1252 -t UTF-8 OLD > NEW',
  },
});

export const startupFileUndeclared = declareError('K3S_FILES', {
  explanation: `An entry of k3s_files is invalid, or a setting names a file in ${startupFilesFolder} that it cannot use.`,
  message: ({ variable, name }: { variable: string; name: string; nearest: string | undefined }) =>
    `"${variable}" names ${startupFilesFolder}/${name}, but k3s_files has no ${name}`,
  fix: ({ nearest }) =>
    `${nearest === undefined ? '' : `Did you mean ${nearest}? `}Add the file to k3s_files of this host, or change the setting. A file that k3s writes belongs in another directory.`,
  example: { variable: 'server_config_yaml', name: 'audit.yml', nearest: 'audit.yaml' },
});

export const tokenInStartupFile = startupFileUndeclared.variant({
  message: ({ variable, name }: { variable: string; name: string }) =>
    `"${variable}" takes a token from ${name} of k3s_files, where fleet can neither check nor rotate it`,
  fix: 'Set the token itself: the variable `token`, or `agent-token` in server_config_yaml.',
  example: { variable: 'server_config_yaml', name: 'token' },
});

export const startupFileNameInvalid = startupFileUndeclared.variant({
  message: ({ name }: { name: string }) => `"k3s_files": ${JSON.stringify(name)} is not a valid file name`,
  fix: `Use up to 100 letters, digits, dots, underscores and dashes, and begin with a letter or a digit. All files go to ${startupFilesFolder}.`,
  example: { name: '../audit.yaml' },
});

export const startupFileNotText = startupFileUndeclared.variant({
  message: ({ name }: { name: string }) => `"k3s_files": the content of ${name} must be text`,
  fix: ({ name }) => `Write "${name}: |", and the content in the lines below it.`,
  example: { name: 'audit.yaml' },
});
