import type { Secret } from '../../core/secret.ts';
import { type HostView, type Refuse, refuse } from '../../engine/step.ts';
import type { ControlFile } from '../facts/control-file.ts';

/** Decrypts a local ansible-vault file; `undefined` for any other file. */
export function decryptedVault(bytes: Buffer | undefined, host: HostView): Secret | undefined {
  return bytes !== undefined && isVault(bytes) ? host.decrypt?.(bytes.toString('utf8')) : undefined;
}

export function isVault(bytes: Buffer | undefined): boolean {
  return bytes?.subarray(0, 15).toString('latin1') === '$ANSIBLE_VAULT;';
}

export function missingSource(name: string, source: ControlFile | undefined): Refuse {
  const searched = source?.kind === 'missing' ? source.searched : [];
  return refuse(
    `${name} was not found on the control node`,
    searched.length === 0
      ? 'Check its name.'
      : `fleet looked for ${searched.join(', ')}. Put the file there or correct src.`,
  );
}
