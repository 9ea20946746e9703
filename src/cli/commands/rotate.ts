import { usageError } from '../../core/errors.ts';
import { nameList, oneLine } from '../../core/wording.ts';
import {
  rotateCa,
  rotateCertificates,
  rotateEncryptionKeys,
  rotateToken,
} from '../../k3s/rotation/rotate.ts';
import type { Invocation, RunCommand } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { existingCluster, runChange } from '../operate.ts';
import { actionNamed } from '../unknown-command.ts';
import { pathNeedsCaRotation } from './error-codes.ts';

const subjects: Readonly<Record<string, RunCommand>> = {
  certs: (invocation) =>
    runChange(invocation, { operation: rotateCertificates, requirements: existingCluster }),
  token,
  'encryption-keys': (invocation) => runChange(invocation, { operation: rotateEncryptionKeys }),
  ca,
};

/** Rotates certificates, CAs, the token or encryption keys, in an order that keeps nodes connected. */
export const rotate: RunCommand = async (invocation) => {
  const [name = ''] = invocation.arguments;
  if (name !== 'ca' && invocation.flags.text('path') !== undefined) {
    throw usageError(pathNeedsCaRotation());
  }
  return actionNamed('rotate', subjects, name)(invocation);
};

function token(invocation: Invocation): Promise<ExitCode> {
  const { console } = invocation;
  return runChange(invocation, {
    operation: rotateToken,
    onSuccess: ({ tokenFile, leftOut }) => {
      if (leftOut.length > 0)
        console.note(
          `${nameList(leftOut.map(oneLine), 12)} got no new token. Run fleet up when an agent is back. A lost agent can still join: remove it with fleet remove --gone HOST.`,
        );
      if (tokenFile !== '')
        console.note(
          `The inventory still has the old token. Put the one in ${tokenFile} (only you can read it) in its place, then delete that file. Until then fleet up refuses.`,
        );
      console.note(
        'Older snapshots need the old token, which the servers keep for fleet snapshot get and restore.',
      );
    },
  });
}

function ca(invocation: Invocation): Promise<ExitCode> {
  const path = invocation.flags.text('path');
  return runChange(invocation, {
    operation: (loaded, options, context) => rotateCa(loaded, { ...options, path }, context),
    onSuccess: () =>
      invocation.console.note(
        path === undefined
          ? 'Other copies of the kubeconfig work until the old CAs expire. Replace copies of the full token (K10…) with the new one in server/token.'
          : 'Other copies of the kubeconfig and of the full token (K10…) keep working if the root CA is unchanged.',
      ),
  });
}
