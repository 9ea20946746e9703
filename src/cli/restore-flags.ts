import { readNamedFile } from '../core/readable.ts';
import { Secret } from '../core/secrets/secret.ts';
import { quote } from '../core/shell.ts';
import type { RestoreOptions } from '../k3s/restore/snapshot-reset.ts';
import type { TokenKeys } from '../k3s/snapshots/sealed-token.ts';
import type { Invocation } from './command.ts';
import { askSecret, canAsk } from './prompt.ts';

/** The flags that a restore and a rollback share. */
export function restoreOptions(invocation: Invocation): RestoreOptions {
  const { flags } = invocation;
  return {
    ...tokenKeys(invocation),
    s3: flags.has('s3'),
    gone: flags.list('gone'),
    tokenFile: flags.text('token'),
  };
}

export function encryptsSnapshot({ flags }: Pick<Invocation, 'flags'>): boolean {
  return flags.has('encrypt') || !flags.has('noEncrypt');
}

/**
 * The command that restores a downloaded snapshot, with the inventory and the key of the download. fleet knows only the public
 * key of a recipient, so the private one is a placeholder.
 * @param needsKey whether the snapshot or its token file is encrypted
 */
export function restoreCommand(
  { flags, settings }: Pick<Invocation, 'flags' | 'settings'>,
  path: string,
  needsKey: boolean,
): string {
  const flag = (name: string, value: string | undefined): string[] =>
    value === undefined ? [] : [name, value];
  const key =
    flags.list('recipient').length > 0
      ? flag('--identity', 'KEY_FILE')
      : flag('--passphrase-file', flags.text('passphraseFile'));
  const words = [
    path.startsWith('-') ? `./${path}` : path,
    ...settings.inventory.flatMap((source) => flag('-i', source)),
    ...flag('--cluster', settings.cluster),
    ...(needsKey ? key : []),
  ];
  return `fleet snapshot restore ${words.map(quote).join(' ')}`;
}

/** The passphrase comes from --passphrase-file, from FLEET_SNAPSHOT_PASSPHRASE, or from the terminal. */
export function tokenKeys(
  { flags, console }: Invocation,
  sealed = encryptsSnapshot({ flags }) ? 'snapshot' : 'token of the cluster',
): TokenKeys {
  const read = async (sealedFile?: string): Promise<Secret | undefined> => {
    const file = flags.text('passphraseFile');
    const given =
      file === undefined
        ? process.env.FLEET_SNAPSHOT_PASSPHRASE
        : (await readNamedFile(file)).replace(/\r?\n$/, '');
    if (given) return new Secret(given);
    if (!canAsk()) return undefined;
    if (sealedFile !== undefined) return new Secret(await askSecret(`Passphrase of ${sealedFile}`));
    for (;;) {
      const typed = await askSecret(`Passphrase for the ${sealed}`);
      if (typed !== '' && typed === (await askSecret('The same passphrase again'))) return new Secret(typed);
      console.note('The passphrases do not match, or are empty.');
    }
  };
  // A snapshot and its token have one passphrase, so there is one prompt.
  let answer: Promise<Secret | undefined> | undefined;
  const passphrase = (sealedFile?: string): Promise<Secret | undefined> => {
    answer ??= read(sealedFile);
    return answer;
  };
  return { recipients: flags.list('recipient'), identityFile: flags.text('identity'), passphrase };
}
