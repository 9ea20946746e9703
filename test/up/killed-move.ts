import { fileURLToPath } from 'node:url';
import type { Ended, FleetCli } from './fleet-cli.ts';

/** The next run need not wait long for the locks of a killed one. */
export const shortLease = { FLEET_LOCK_LEASE: '6' };

/** Runs a command in dying-fleet.ts. `point` is `undefined` if it has fewer points, and has ended by itself. */
export async function killedAt(
  cli: FleetCli,
  at: number,
  args: readonly string[],
): Promise<Ended & { point: string | undefined }> {
  const command = fileURLToPath(new URL('dying-fleet.ts', import.meta.url));
  const env = {
    ...shortLease,
    FLEET_TEST_DIES_AT: String(at),
    NODE_OPTIONS: `--import=${import.meta.resolve('tsx')}`,
  };
  const ended = await cli.run(args, { command, env });
  return { ...ended, point: /^dies (.*)$/m.exec(ended.stderr)?.[1] };
}

/** Repeats a command while the locks of a killed run refuse it. */
export async function afterKilled(cli: FleetCli, args: readonly string[]): Promise<Ended> {
  for (const end = Date.now() + 120_000; ; ) {
    const ended = await cli.run(args, { env: shortLease });
    if (!/\bLOCKED\b/.test(ended.stdout + ended.stderr) || Date.now() > end) return ended;
  }
}
