import { readNamedFile } from '../core/readable.ts';
import { Secret } from '../core/secret.ts';
import type { RestoreOptions } from '../k3s/snapshots/restore.ts';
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

/** The passphrase comes from --passphrase-file, from FLEET_SNAPSHOT_PASSPHRASE, or from the terminal. */
export function tokenKeys({ flags, console }: Invocation): TokenKeys {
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
      const typed = await askSecret(
        `Passphrase for the ${flags.has('encrypt') ? 'snapshot' : 'token of the cluster'}`,
      );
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
