import { awakeMs } from '../../core/awake-clock.ts';
import { FleetError } from '../../core/errors.ts';
import { raw } from '../../core/shell.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Reboot } from '../action.ts';
import type { Fact } from '../fact.ts';
import { type HostSession, isConnectionLost } from '../hosts/host-session.ts';
import { pause } from '../hosts/interruption.ts';
import { rebootRefused, rebootTimedOut } from './error-codes.ts';
import type { PerformContext } from './perform-context.ts';

/** Differs for each boot of a host. In a container the kernel's boot id stays the same, so the start time of process 1 is added. */
const bootIdentity: Fact<string> = {
  key: 'boot:identity',
  sh: raw(
    `cat /proc/sys/kernel/random/boot_id; stat=$(cat /proc/1/stat); set -- \${stat##*) }; echo "\${20}"`,
  ),
  parse: ({ stdout }) => stdout.trim().replaceAll('\n', ' '),
  volatile: true,
};

/** systemctl also fails if the shutdown that it has begun closes its bus. */
const rebootScript = raw(`if [ -d /run/systemd/system ]; then
  systemctl reboot < /dev/null || [ "$(systemctl is-system-running 2> /dev/null)" = stopping ]
else PATH=/sbin:$PATH reboot < /dev/null; fi`);

/** A higher exit status is that of a process that the shutdown has killed. */
const highestExitStatus = 127;

const requestDeadlineMs = 30_000;
const pollEveryMs = 1_000;

/** Reboots a host and waits until it responds with a new boot id. @throws FleetError REBOOT_REFUSED, REBOOT_TIMED_OUT */
export async function rebootHost(
  session: HostSession,
  reboot: Reboot,
  { signal, locks }: Pick<PerformContext, 'signal' | 'locks'>,
): Promise<void> {
  const before = await identity(session);
  await requestReboot(session, locks);
  const deadline = awakeMs() + scaled(reboot.deadlineMs);
  for (;;) {
    await pause(pollEveryMs, signal);
    let reason: string | undefined;
    const now = await identity(session).catch((thrown) => {
      reason = whyFailed(thrown);
      return undefined;
    });
    if (now !== undefined && now !== before) break;
    if (now === undefined) await session.disconnect();
    if (awakeMs() > deadline) {
      throw new FleetError({
        ...rebootTimedOut({ seconds: Math.round(scaled(reboot.deadlineMs) / 1000), reason }),
        host: session.host,
      });
    }
  }
}

async function requestReboot(session: HostSession, locks: PerformContext['locks']): Promise<void> {
  const { code, stderr } = await locks.fenced(session, (fence) =>
    session
      .runScript(fence.around(rebootScript, { deadlineMs: requestDeadlineMs }), requestDeadlineMs)
      .catch((thrown) => {
        // The host may go down before it answers.
        if (!isConnectionLost(thrown) && !isCutShort(thrown)) throw thrown;
        return { code: 0, stdout: '', stderr: '' };
      }),
  );
  if (code > 0 && code <= highestExitStatus)
    throw new FleetError({ ...rebootRefused({ stderr: stderr.trim() }), host: session.host });
}

function isCutShort(thrown: unknown): boolean {
  return thrown instanceof FleetError && ['SHELL_ENDED', 'COMMAND_TIMED_OUT'].includes(thrown.code);
}

async function identity(session: HostSession): Promise<string> {
  const [answer] = await session.batch([{ script: bootIdentity.sh }], { deadlineMs: 15_000 });
  if (answer === undefined || answer.code !== 0) throw new Error('no boot identity');
  return bootIdentity.parse(answer);
}
