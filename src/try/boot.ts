import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { FleetError } from '../core/errors.ts';
import { scaled } from '../core/timeout-factor.ts';
import { docker } from './docker.ts';
import { machineExited, sshdNotAnswering } from './error-codes.ts';

const bootMs = 120_000;
/** A port forwarder may accept a connection that it never passes on. */
const bannerMs = 10_000;
const pauseMs = 50;
/** Interval for checking that the container still runs; each check starts a docker process. */
const stateCheckMs = 5000;

/**
 * Waits until the sshd of a machine answers on its published port. That is all that `up` needs, while systemd's own boot includes the
 * start of k3s. It runs nothing in the container: on cgroup v2 a `docker exec` before systemd is up keeps controllers from being
 * enabled, in images from older fleet versions.
 * @throws FleetError MACHINE_NOT_STARTED
 */
export async function waitForSshd(container: string, port: number, deadlineMs = bootMs): Promise<void> {
  const timeoutMs = scaled(deadlineMs);
  const end = performance.now() + timeoutMs;
  let nextStateCheck = performance.now() + stateCheckMs;
  const timeLeft = (): number => Math.max(end - performance.now(), 1);
  while (!(await sendsSshBanner('127.0.0.1', port, Math.min(scaled(bannerMs), timeLeft())))) {
    const isLate = performance.now() >= end;
    if (isLate || performance.now() >= nextStateCheck) {
      await checkRunning(container);
      nextStateCheck = performance.now() + stateCheckMs;
    }
    if (isLate) throw new FleetError(sshdNotAnswering({ container, port, timeoutMs }));
    await sleep(pauseMs);
  }
}

async function checkRunning(container: string): Promise<void> {
  const format = '{{.State.Status}} {{.State.ExitCode}}';
  const [status, code] = (await docker(['container', 'inspect', '--format', format, container])).split(' ');
  if (status !== 'exited' && status !== 'dead') return;
  throw new FleetError(machineExited({ container, exitCode: code }));
}

/** Whether an SSH banner arrives before the timeout. */
export function sendsSshBanner(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    const end = (result: boolean): void => {
      socket.destroy();
      resolve(result);
    };
    socket.on('data', (data) => end(data.toString('latin1').startsWith('SSH-')));
    for (const event of ['timeout', 'error', 'close']) socket.on(event, () => end(false));
  });
}
