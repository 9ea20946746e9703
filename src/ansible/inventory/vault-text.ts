import type { Place } from '../../core/errors.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import type { Vault } from './vault.ts';

/** A `!vault` value, decrypted when it is read. */
export class VaultText {
  constructor(
    readonly text: string,
    readonly vault: Vault,
    readonly where?: Place,
  ) {}

  /** @throws FleetError if no password decrypts it */
  decrypt(): Secret {
    return this.vault.decrypt(this.text, this.where);
  }

  /** As `ansible-inventory --list` prints it. */
  toJSON(): unknown {
    return { __ansible_vault: this.text };
  }
}
