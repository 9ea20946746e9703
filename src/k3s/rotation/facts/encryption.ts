import { lines, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { lastError } from '../../facts/last-error.ts';
import { type OwnServer, ownServerCommand } from '../../rules/own-server.ts';

/** How a server encrypts Secrets. */
export type EncryptionStatus =
  | {
      readonly enabled: boolean;
      /**
       * `start`, `prepare`, `rotate`, `reencrypt_request`, `reencrypt_active` or `reencrypt_finished`. Empty if encryption was never
       * set up.
       */
      readonly stage: string;
      /** All servers have the same keys on disk. If not, some need a restart. */
      readonly hashesMatch: boolean;
      readonly hasKeys: boolean;
    }
  | {
      readonly unavailable: string;
      /** `k3s secrets-encrypt enable` was run, and the server must be restarted with `secrets-encryption`. */
      readonly needsRestart: boolean;
    };

/** @see https://docs.k3s.io/cli/secrets-encrypt#secrets-encryption-status */
export function encryptionStatus(server: OwnServer): Fact<EncryptionStatus> {
  return {
    key: `k3s:encryption:${server.dataFolder}`,
    sh: lines(
      ownServerCommand(server, 'secrets-encrypt', 'status', '--output', 'json'),
      sh`code=$?
# Without a state beside it, the server has not used the configuration yet.
cred=${`${server.dataFolder}/server/cred`}
if [ "$code" != 0 ] && [ -s "$cred/encryption-config.json" ] && [ ! -s "$cred/encryption-state.json" ]; then echo needs-restart; fi
exit "$code"`,
    ),
    parse: (answer) => {
      if (answer.code !== 0)
        return {
          unavailable: lastError(answer),
          needsRestart: answer.stdout.trim().endsWith('needs-restart'),
        };
      const status = JSON.parse(answer.stdout) as {
        readonly enable?: boolean | null;
        readonly stage?: string;
        readonly hashmatch?: boolean;
        readonly activekey?: string;
        readonly inactivekeys?: readonly string[] | null;
      };
      return {
        enabled: status.enable === true,
        stage: status.stage ?? '',
        hashesMatch: status.hashmatch === true,
        hasKeys: Boolean(status.activekey) || (status.inactivekeys ?? []).length > 0,
      };
    },
    volatile: true,
  };
}
