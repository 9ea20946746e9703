import { waitUntil } from '../../engine/action.ts';
import { ask } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { nodeStep } from '../node/node-step.ts';
import { ownServerOf } from '../node/own-server.ts';
import { type EncryptionStatus, encryptionStatus } from './facts/encryption.ts';

export const k3sEncryptionAgreedStep = nodeStep({
  name: 'k3s_encryption_agreed',
  summary: 'Waits until all servers have the same keys for encrypting Secrets.',
  look: (node) => ({ status: ask(encryptionStatus(ownServerOf(node))) }),
  plan(seen, node) {
    if (agreement(seen.status) === true) return unchanged('all servers have the same keys');
    return change(
      'the servers have different keys',
      [
        waitUntil({
          what: 'all servers to have the same keys',
          fact: encryptionStatus(ownServerOf(node)),
          holds: agreement,
          deadlineMs: node.settings.nodeReadyTimeoutS * 1000,
        }),
      ],
      { changesNothing: true },
    );
  },
});

function agreement(status: EncryptionStatus): true | string {
  if ('unavailable' in status) return status.unavailable;
  return status.hashesMatch || 'their hashes differ';
}
