import { ask } from '../../engine/fact.ts';
import { type Refuse, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { ownServerOf } from '../node/own-server.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { firstWithFeature, hasFeature } from '../rules/k3s-features.ts';
import { encryptionNeedsUpgrade, encryptionNotEnabled } from './error-codes.ts';
import { type EncryptionStatus, encryptionStatus } from './facts/encryption.ts';

export interface ObservedEncryption {
  readonly status: EncryptionStatus;
  readonly installed: InstalledBinary;
}

export function encryptionQueries(node: K3sNodeView) {
  return { status: ask(encryptionStatus(ownServerOf(node))), installed: ask(installedBinary) };
}

/** Whether the cluster has never encrypted Secrets, although it may have been set up for it. */
export function isUnencrypted(status: EncryptionStatus): boolean {
  return 'unavailable' in status ? status.needsRestart : !status.enabled && !status.hasKeys;
}

/** Checked before the snapshot, so that nothing is saved for a rotation that cannot begin. */
export const k3sEncryptionRotatableStep = nodeStep<ObservedEncryption>({
  name: 'k3s_encryption_rotatable',
  summary:
    'The key for encrypting Secrets can be replaced, or the cluster can begin to encrypt them. Changes nothing.',
  readsOnly: true,
  look: encryptionQueries,
  plan: (observed, node) => keyRotationRefusal(observed, node) ?? unchanged('a new key can be created'),
});

export function keyRotationRefusal(
  { status, installed }: ObservedEncryption,
  node: K3sNodeView,
): Refuse | undefined {
  const { version } = installed;
  if (version !== undefined && !hasFeature(version, 'rotateKeys')) {
    return refuse(
      `${version.text} cannot rotate keys in one step`,
      `Upgrade to ${firstWithFeature(version, 'rotateKeys')} or later first.`,
    );
  }
  if (isUnencrypted(status)) {
    if (version !== undefined && !hasFeature(version, 'enableEncryptionLater')) {
      return refuseWith(encryptionNeedsUpgrade({ version: version.text }));
    }
    if (k3sSetting(node, 'secrets-encryption') === 'true') return undefined;
    return refuseWith(encryptionNotEnabled());
  }
  if ('unavailable' in status)
    return refuse(`k3s does not report its encryption status: ${status.unavailable}`, 'See fleet status.');
  if (!status.enabled) {
    return refuse(
      'the encryption of Secrets was disabled by hand',
      'Enable it again as described at https://docs.k3s.io/cli/secrets-encrypt.',
    );
  }
  const isManual =
    status.stage === 'prepare' ||
    status.stage === 'rotate' ||
    (status.stage === 'start' && !status.hashesMatch);
  return isManual
    ? refuse(
        `a rotation was begun by hand, and its stage is ${status.stage}`,
        'Finish it as described at https://docs.k3s.io/cli/secrets-encrypt.',
      )
    : undefined;
}
