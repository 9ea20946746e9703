import { declareError } from '../../core/declare-error.ts';
import { upgradeFor } from '../rules/k3s-features.ts';

const exampleFolder = '/home/ops/ca';

export const caDiffers = declareError('CA_DIFFERS', {
  explanation:
    'ca_dir applies only when a cluster is created. An existing cluster keeps its CAs until they are rotated.',
  message: ({ names }: { names: readonly string[]; folder: string }) =>
    `${names.join(', ')} of the cluster differ from those in ca_dir, which are only used for a new cluster`,
  fix: ({ folder }) =>
    `To replace the CAs of the cluster: fleet rotate ca --path ${folder}. To keep them, remove ca_dir.`,
  example: { names: ['server-ca', 'client-ca'], folder: exampleFolder },
});

export const rootKeyNotOnServer = declareError('CA_BROUGHT', {
  explanation:
    'The cluster has custom CAs, and the server lacks the root key with which it could sign new ones.',
  message: ({ names, host }: { names: readonly string[]; host: string }) =>
    `the key of the root above ${names.join(', ')} is not on ${host}: the CAs of the cluster were created elsewhere, and new ones can only be signed with that key`,
  fix: 'Issue new CAs from the same root or one of its intermediates, and specify their directory: fleet rotate ca --path FOLDER. See docs/certificates.md#custom-cas.',
  example: { names: ['server-ca', 'client-ca'], host: 'server1' },
});

export const caAlreadyInUse = declareError('CA_IN_USE', {
  explanation: 'The CAs that a rotation should install are the current CAs of the cluster.',
  message: ({ folder }: { folder: string }) => `the cluster already has the CAs in ${folder}`,
  fix: 'There is nothing to do. If a node does not use them yet: fleet restart.',
  example: { folder: exampleFolder },
});

const issueFromRoot =
  'Issue the new CAs from that root, or cross-sign the new root with it, and add all certificates of the chain to the file. Otherwise no node, pod or kubeconfig could connect any more: see docs/certificates.md#custom-cas.';

export const caNotTrusted = declareError('CA_NOT_TRUSTED', {
  explanation: 'Custom CAs do not chain to the current root CA of the cluster.',
  message: ({
    name,
    folder,
    rootSubject,
  }: {
    name: string;
    folder: string;
    rootSubject: string | undefined;
  }) =>
    `${name}.crt in ${folder} does not chain to the current root of the cluster (${rootSubject?.replaceAll('\n', ', ') || 'there is none'})`,
  fix: issueFromRoot,
  example: { name: 'server-ca', folder: exampleFolder, rootSubject: 'CN=k3s-server-ca@1763682000' },
});

export const caWithoutChain = caNotTrusted.variant({
  message: ({ name, folder }: { name: string; folder: string }) =>
    `${name}.crt in ${folder} is a single certificate, but k3s needs the whole chain up to the root`,
  fix: issueFromRoot,
  example: { name: 'server-ca', folder: exampleFolder },
});

const unusable = (folder: string): string => `the CAs in ${folder} cannot be used`;
const provideAllCas =
  'Put server-ca, client-ca, request-header-ca, etcd/peer-ca and etcd/server-ca there, each as .crt (with its issuers, up to the root) and .key: docs/certificates.md#custom-cas.';

const caDefects = {
  'certificate-missing': (name: string) => `${name}.crt is missing`,
  'key-missing': (name: string) => `${name}.key is missing`,
  'not-pem': (name: string) => `${name}.crt is not a list of certificates in PEM`,
  empty: (name: string) => `${name}.crt has no certificate`,
  'not-a-ca': (name: string) => `the first certificate in ${name}.crt is not a certificate authority`,
  'other-key': (name: string) => `${name}.key is not the key of the first certificate in ${name}.crt`,
  'key-unreadable': (name: string) => `${name}.key is not a private key, or it has a passphrase`,
  'no-root': (name: string) =>
    `${name}.crt has no root certificate, or an intermediate certificate is missing`,
};

export type CaDefect = keyof typeof caDefects;

export const caFileInvalid = declareError('CA_FOLDER', {
  explanation: 'A certificate or key in the directory of custom CAs is missing, invalid or expired.',
  message: ({ folder, name, defect }: { folder: string; name: string; defect: CaDefect }) =>
    `${unusable(folder)}: ${caDefects[defect](name)}`,
  fix: provideAllCas,
  example: { folder: exampleFolder, name: 'client-ca', defect: 'key-missing' },
});

export const casNotFound = caFileInvalid.variant({
  message: ({ folder, searched }: { folder: string; searched: readonly string[] }) =>
    `${unusable(folder)}: server-ca.crt was not found in ${searched.join(', ')}`,
  fix: provideAllCas,
  example: {
    folder: exampleFolder,
    searched: [exampleFolder, `${exampleFolder}/tls`, `${exampleFolder}/server/tls`],
  },
});

export const caExpired = caFileInvalid.variant({
  message: ({ folder, name, validTo }: { folder: string; name: string; validTo: string }) =>
    `${unusable(folder)}: a certificate in ${name}.crt expired at ${validTo}`,
  fix: provideAllCas,
  example: { folder: exampleFolder, name: 'server-ca', validTo: 'Mar  1 09:30:00 2025 GMT' },
});

export const encryptionNotEnabled = declareError('NOT_ENCRYPTED', {
  explanation:
    'The cluster does not encrypt Secrets, so there is no key to rotate, and encryption cannot begin yet.',
  message: 'Secrets are not encrypted in this cluster, and the inventory does not enable encryption',
  fix: 'To begin, write `secrets-encryption: true` into server_config_yaml of all servers, then run fleet rotate encryption-keys.',
});

export const encryptionNeedsUpgrade = encryptionNotEnabled.variant({
  message: ({ version }: { version: string }) =>
    `Secrets are not encrypted in this cluster, and ${version} cannot enable encryption on an existing cluster`,
  fix: upgradeFor('enableEncryptionLater'),
  example: { version: 'v1.31.8+k3s1' },
});
