import { type ShellScript, sh } from '../../core/shell.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, unchanged } from '../../engine/step.ts';
import { lastLogLines } from '../facts/start.ts';
import { ownServerOf } from '../node/own-server.ts';
import { askIdentities } from '../node/record-writes.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { ObservedIdentities } from '../planner/cluster-identity.ts';
import { type OwnServer, ownServerCommand } from '../rules/own-server.ts';
import { unitName } from '../rules/paths.ts';
import {
  encryptionQueries,
  isUnencrypted,
  keyRotationRefusal,
  type ObservedEncryption,
} from './encryption-rotatable.ts';
import { type EncryptionStatus, encryptionStatus } from './facts/encryption.ts';
import { closeRotation, openRotation, type RotationScripts } from './rotation-record.ts';

/** k3s encrypts five Secrets a second, so two hours are enough for 36,000. */
const reencryptionDeadlineMs = 2 * 60 * 60 * 1000;

interface Observed extends ObservedEncryption {
  readonly identities: ObservedIdentities;
}

function queries(node: K3sNodeView): Queries<Observed> {
  return { ...encryptionQueries(node), identities: askIdentities(node) };
}

function recorded(script: ShellScript, { begun, refused, loaded }: RotationScripts): ShellScript {
  return sh`${begun}
(
${script}
) || {
  ${refused}
  exit 1
}
${loaded}`;
}

export const k3sEncryptionKeysStep = nodeStep<Observed>({
  name: 'k3s_encryption_keys',
  nodeEffect: 'live',
  summary:
    'All Secrets are encrypted with a new key. Afterwards the servers must be restarted, this one first. No new rotation begins until that has been done.',
  does: hostless('encrypt all Secrets with a new key'),
  look: queries,
  plan(observed, node) {
    const obstacle = keyRotationRefusal(observed, node);
    if (obstacle !== undefined) return obstacle;
    const server = ownServerOf(node);
    const stage = 'unavailable' in observed.status ? '' : observed.status.stage;
    const wait = waitUntil({
      what: 'all Secrets to be encrypted with the new key',
      fact: encryptionStatus(server),
      holds: (now) =>
        'unavailable' in now
          ? now.unavailable
          : now.stage === 'reencrypt_finished' || `its stage is ${now.stage}`,
      deadlineMs: reencryptionDeadlineMs,
      everyMs: 2000,
      evidence: lastLogLines('server'),
    });
    if (stage === 'reencrypt_request' || stage === 'reencrypt_active')
      return change(`the stage of an earlier rotation is ${stage}`, [wait], {
        does: ['wait for all Secrets to be encrypted with the new key'],
        imperative: true,
      });
    if (stage === 'reencrypt_finished' && !('unavailable' in observed.status) && !observed.status.hashesMatch)
      return unchanged('the keys were rotated, and the servers need a restart');
    const record = openRotation(observed.identities, 'encryption-keys', node.host);
    if ('verdict' in record) return record;
    return change(
      isUnencrypted(observed.status) ? 'Secrets are not encrypted yet' : 'a new key was requested',
      [
        {
          kind: 'run',
          what: 'create a new key and encrypt all Secrets with it',
          subject: dangerSubject('encryption-key-rotation'),
          survives: true,
          deadlineMs: 180_000,
          script: recorded(rotationScript(server), record),
        },
        ...record.others,
        wait,
      ],
      { imperative: true, touches: ['k3s:encryption:*'], after: { identities: record.identities } },
    );
  },
});

/**
 * k3s re-encrypts within the request. Its client gives up after 90 seconds, but the server continues. For other errors the client gets
 * only an error ID, and the reason is in the server log.
 */
function rotationScript(server: OwnServer): ShellScript {
  const unit = unitName('server');
  return sh`said=$( ${ownServerCommand(server, 'secrets-encrypt', 'rotate-keys')} 2>&1) && exit 0
case $said in
  *'deadline exceeded'* | *'Client.Timeout'* | *'timeout awaiting response'*) echo 'k3s continues without its client'; exit 0 ;;
esac
printf '%s\\n' "$said" >&2
id=$(printf '%s\\n' "$said" | sed -n 's/.*error ID \\([0-9][0-9]*\\).*/\\1/p')
[ -z "$id" ] || { journalctl -u ${unit} -n 2000 -o cat --no-pager 2> /dev/null || tail -n 2000 ${`/var/log/${unit}.log`}; } |
  sed -n "s/.*error ID $id: \\([^\\"]*\\).*/its log says: \\1/p" | head -n 1 >&2
exit 1`;
}

/** @see https://docs.k3s.io/cli/secrets-encrypt */
export const k3sEncryptionBegunStep = nodeStep<Observed>({
  name: 'k3s_encryption_begun',
  nodeEffect: 'live',
  summary:
    'The datastore has a configuration for encrypting Secrets, at first without a key. The servers use it after a restart with `secrets-encryption`.',
  does: hostless('enable the encryption of Secrets'),
  look: queries,
  plan(observed, node) {
    const { status } = observed;
    if ('unavailable' in status ? status.needsRestart : status.stage !== '')
      return unchanged('the encryption configuration exists');
    const record = openRotation(observed.identities, 'encryption-keys', node.host);
    if ('verdict' in record) return record;
    return (
      keyRotationRefusal(observed, node) ??
      change(
        'Secrets were never encrypted in this cluster',
        [
          {
            kind: 'run',
            what: 'create a configuration for encrypting Secrets',
            subject: dangerSubject('encryption-config'),
            survives: true,
            deadlineMs: 60_000,
            script: recorded(ownServerCommand(ownServerOf(node), 'secrets-encrypt', 'enable'), record),
          },
          ...record.others,
        ],
        {
          after: {
            status: { unavailable: 'the server must be restarted', needsRestart: true },
            identities: record.identities,
          },
        },
      )
    );
  },
});

export const k3sEncryptionAgreedStep = nodeStep({
  name: 'k3s_encryption_agreed',
  nodeEffect: 'live',
  summary:
    'Waits until all servers have the same keys for encrypting Secrets, and closes the rotation in the cluster record.',
  does: hostless('wait for all servers to have the same encryption keys'),
  look: (node) => ({ status: ask(encryptionStatus(ownServerOf(node))), identities: askIdentities(node) }),
  plan(observed, node) {
    const { actions } = closeRotation(observed.identities, 'encryption-keys', node.host);
    const wait: Action = waitUntil({
      what: 'all servers to have the same keys',
      fact: encryptionStatus(ownServerOf(node)),
      holds: agreement,
      deadlineMs: node.settings.nodeReadyTimeoutS * 1000,
    });
    if (actions.length > 0) return change('the rotation is open', [wait, ...actions]);
    if (agreement(observed.status) === true) return unchanged('all servers have the same keys');
    return change('the servers have different keys', [wait], { changesNothing: true });
  },
});

function agreement(status: EncryptionStatus): true | string {
  if ('unavailable' in status) return status.unavailable;
  return status.hashesMatch || 'their hashes differ';
}
