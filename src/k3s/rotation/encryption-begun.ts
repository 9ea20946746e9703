import { change, unchanged } from '../../engine/step.ts';
import { nodeStep } from '../node/node-step.ts';
import { ownServerOf } from '../node/own-server.ts';
import { ownServerCommand } from '../rules/own-server.ts';
import { type EncryptionSeen, encryptionQuestions, whyNotKeys } from './encryption-rotatable.ts';

/** @see https://docs.k3s.io/cli/secrets-encrypt */
export const k3sEncryptionBegunStep = nodeStep<EncryptionSeen>({
  name: 'k3s_encryption_begun',
  summary:
    'The datastore has a configuration for encrypting Secrets, at first without a key. The servers use it after a restart with `secrets-encryption`.',
  look: encryptionQuestions,
  plan(seen, node) {
    const { status } = seen;
    if ('unavailable' in status ? status.needsRestart : status.stage !== '')
      return unchanged('the configuration is there');
    return (
      whyNotKeys(seen, node) ??
      change(
        'Secrets were never encrypted in this cluster',
        [
          {
            kind: 'run',
            what: 'create a configuration for encrypting Secrets',
            survives: true,
            deadlineMs: 60_000,
            script: ownServerCommand(ownServerOf(node), 'secrets-encrypt', 'enable'),
          },
        ],
        { after: { status: { unavailable: 'the server must be restarted', needsRestart: true } } },
      )
    );
  },
});
