import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';
import { quote } from '../../core/shell.ts';
import { listed } from '../../core/words.ts';
import { waitHopeless } from '../../engine/error-codes.ts';
import { type EtcdUpgrade, suitableReleases } from '../rules/etcd-path.ts';
import { exampleVersion } from '../rules/example-version.ts';
import { officialInstallUrl } from '../rules/paths.ts';

export const airgapDirUnreadable = declareError('AIRGAP_DIR', {
  explanation: 'The directory in airgap_dir does not exist on the control node, or cannot be listed.',
  message: ({ directory }: { directory: string }) => `airgap_dir ${directory} cannot be read`,
  fix: 'Set airgap_dir to a directory with the k3s binary, the image archives and k3s-install.sh.',
  example: { directory: '/srv/airgap' },
});

export const airgapDirMissing = airgapDirUnreadable.variant({
  message: ({ directory }: { directory: string }) => `airgap_dir ${directory} does not exist`,
  fix: ({ directory }) =>
    `Correct airgap_dir. Or create the directory on a machine with internet access: fleet airgap pull --version VERSION --out ${quote(directory)}`,
  example: { directory: '/srv/airgap' },
});

export const bundleIndexInvalid = declareError('AIRGAP_BUNDLE', {
  explanation: 'bundle.json, the index that `fleet airgap pull` writes, is unreadable or not valid.',
  message: ({ path, reason }: { path: string; reason: string }) =>
    `${path} is not a valid bundle index: ${reason}`,
  fix: 'Run fleet airgap pull again, or delete bundle.json to use the directory without an index.',
  example: { path: '/srv/airgap/bundle.json', reason: 'Unexpected end of JSON input' },
});

export const bundleIndexUnreadable = bundleIndexInvalid.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `${path} cannot be read: ${reason}`,
  fix: 'Check its permissions.',
  example: { path: '/srv/airgap/bundle.json', reason: 'EACCES: permission denied' },
});

interface AirgapVersions {
  readonly directory: string;
  /** A channel, a minor version or a release. */
  readonly version: string;
  readonly available: readonly string[];
}

export const channelOffline = declareError('CHANNEL_OFFLINE', {
  explanation:
    'With airgap_dir, channels and upgrade paths resolve to the releases in that directory, and none of them fits.',
  message: ({ directory, version, available }: AirgapVersions) =>
    `airgap_dir ${directory} has no release for the channel ${version}: it has ${versionList(available)}`,
  fix: (contents) =>
    contents.available.length === 0
      ? 'Set k3s_version to the exact version of the binary in airgap_dir, which `k3s --version` prints.'
      : `${addVersion(contents)}\nOr set k3s_version to a version that airgap_dir has.`,
  example: { directory: '/srv/airgap', version: 'v1.35', available: [exampleVersion] },
});

export const upgradePathOffline = channelOffline.variant({
  message: ({ directory, version, available, etcd }: AirgapVersions & { etcd?: EtcdUpgrade }) =>
    `airgap_dir ${directory} lacks ${etcd === undefined ? `a release of ${version}` : suitableReleases(etcd)}, which is on the upgrade path: it has ${versionList(available)}`,
  fix: addVersion,
  example: { directory: '/srv/airgap', version: 'v1.35', available: [exampleVersion] },
});

function addVersion({ directory, version, available }: AirgapVersions): string {
  return `Add it on a machine with internet access: fleet airgap pull --version ${[...available, version].join(',')} --out ${quote(directory)}`;
}

function versionList(versions: readonly string[]): string {
  return versions.length === 0 ? 'no bundle.json and no version directories' : versions.join(', ');
}

const checkScriptSource =
  'The script was not run. Check k3s_install_script, k3s_install_url and k3s_install_sha256.';

export const installScriptChecksumDiffers = declareError('INSTALL_SCRIPT_WRONG', {
  explanation: 'The k3s install script is not the expected file.',
  message: ({ source, actual, expected }: { source: string; actual: string; expected: string }) =>
    `${source} cannot be used: its sha256 is ${actual}, not ${expected}`,
  fix: checkScriptSource,
  example: { source: 'https://mirror.example.com/install.sh', actual: '9f86d081…', expected: '60303ae2…' },
});

export const notInstallScript = installScriptChecksumDiffers.variant({
  message: ({ source }: { source: string }) => `${source} cannot be used: it is not the k3s install script`,
  fix: checkScriptSource,
  example: { source: 'https://mirror.example.com/install.sh' },
});

export const installScriptTooLarge = installScriptChecksumDiffers.variant({
  message: ({ source, largestBytes }: { source: string; largestBytes: number }) =>
    `${source} cannot be used: it is larger than ${largestBytes} bytes`,
  fix: checkScriptSource,
  example: { source: '/srv/airgap/k3s', largestBytes: 1_048_576 },
});

export const installScriptUnreadable = fileUnreadable.variant({
  message: ({ path }: { path: string }) => `cannot read the k3s install script ${path}`,
  fix: `Save ${officialInstallUrl} there, or correct k3s_install_script.`,
  example: { path: 'files/k3s-install.sh' },
});

export const renewalComesFirst = declareError('RENEWAL_NEEDED', {
  explanation:
    'Certificates of servers have expired, and this run cannot renew them safely: it leaves some of these servers out, or would also upgrade, reconfigure or reboot them.',
  message: ({ servers }: { servers: readonly string[] }) =>
    `certificates of ${listed(servers)} have expired, and must be renewed before this change`,
  fix: 'Run fleet restart for the whole cluster, which renews them. Then repeat this change.',
  example: { servers: ['server1', 'server2'] },
});

export const authorityExpired = declareError('CA_EXPIRED', {
  explanation: 'A CA of the cluster has expired, so no certificate that it has signed is valid.',
  message: ({ host, path }: { host: string; path: string }) =>
    `the CA ${path} on ${host} has expired, and no restart renews a CA`,
  fix: ({ host }) =>
    `Check the clock of ${host}. If it is right, leave k3s running, and back up the directory server in its data directory. fleet replaces CAs only while the API answers (fleet rotate ca); otherwise see https://docs.k3s.io/cli/certificate.`,
  example: { host: 'server1', path: '/var/lib/rancher/k3s/server/tls/server-ca.crt' },
});

export const certificateRejected = waitHopeless.variant({
  message: ({ what, output }: { what: string; output: string }) =>
    `stopped waiting for ${what}: a certificate is rejected: ${output}`,
  fix: 'Run fleet certs: it shows which certificates have expired, and how to renew them. If none has, fleet check compares the clocks.',
  example: { what: 'node1 to be Ready', output: 'Unauthorized' },
});

export const nothingStartsK3s = waitHopeless.variant({
  message: ({ what }: { what: string }) =>
    `stopped waiting for ${what}: k3s is stopped, and nothing is starting it`,
  fix: 'fleet up starts k3s and enables it at boot. If it stays stopped, systemctl status "k3s*" on the host shows why.',
  example: { what: 'node1 to be Ready' },
});
