import { usageError } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { type HostView, type Refuse, refuse } from '../../engine/step.ts';
import type { ControlFile } from '../facts/control-file.ts';
import { vaultFileTooLarge } from '../inventory/error-codes.ts';

type LocalFile = Extract<ControlFile, { kind: 'file' }>;

/** Decrypts a local ansible-vault file; `undefined` for any other file. @throws FleetError if it is too large for memory */
export function decryptedVault(file: LocalFile, host: HostView): Secret | undefined {
  const { path, bytes } = file;
  if (!isVault(file)) return undefined;
  if (bytes === undefined) throw usageError({ ...vaultFileTooLarge({ path }), where: { file: path } });
  return host.decrypt?.(bytes.toString('utf8'));
}

export function isVault({ bytes, start = '' }: LocalFile): boolean {
  return (bytes?.toString('latin1', 0, 15) ?? start).startsWith('$ANSIBLE_VAULT;');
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
