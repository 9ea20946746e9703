import { type ExecFileException, execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { FleetError } from '../core/errors.ts';
import { quote, type ShellScript } from '../core/shell.ts';
import { whyFailed } from '../core/system-failure.ts';
import { scaled, slowHostAdvice } from '../core/timeout-factor.ts';
import { retryDocker } from './retry-docker.ts';

const longestMs = 120_000;
const largestAnswer = 64 * 1024 * 1024;

export interface DockerOptions {
  /** Before FLEET_TIMEOUT_FACTOR. */
  readonly timeoutMs?: number;
  /** How long temporary errors are tried again, before FLEET_TIMEOUT_FACTOR. */
  readonly retriesMs?: number;
  /** Of a `docker exec` with a script, which errors do not quote. `purpose` completes "could not …". */
  readonly script?: { readonly container: string; readonly purpose: string };
}

/** What the program `docker` prints. @throws FleetError NO_DOCKER, DOCKER_UNSUPPORTED, DOCKER_FAILED */
export async function docker(args: readonly string[], options: DockerOptions = {}): Promise<string> {
  const timeoutMs = scaled(options.timeoutMs ?? longestMs);
  const ask = async (): Promise<string> => {
    try {
      const { stdout } = await promisify(execFile)('docker', [...args], {
        env: { ...process.env, LC_ALL: 'C' },
        timeout: timeoutMs,
        // The client catches SIGTERM, and may then exit with 0 or keep waiting.
        killSignal: 'SIGKILL',
        maxBuffer: largestAnswer,
      });
      return stdout.trim();
    } catch (thrown) {
      const { code, killed, stderr = '' } = thrown as ExecFileException & { readonly stderr?: string };
      if (killed) throw timedOut(args, options, timeoutMs, thrown);
      const reason = stderr.trim() || (typeof code === 'number' ? `exit code ${code}` : whyFailed(thrown));
      throw (
        whyUnusable(code === 'ENOENT' ? undefined : stderr, thrown) ?? failed(args, options, reason, thrown)
      );
    }
  };
  return retryDocker(`run docker ${args[0]}`, ask, options.retriesMs);
}

/** Runs a script as root in a container, and returns its output. @param purpose completes "could not …" */
export function runIn(container: string, purpose: string, script: ShellScript): Promise<string> {
  return docker(['exec', container, 'sh', '-c', script.text], { script: { container, purpose } });
}

function failed(
  args: readonly string[],
  { script }: DockerOptions,
  reason: string,
  cause: unknown,
): FleetError {
  if (script === undefined)
    return new FleetError({
      code: 'DOCKER_FAILED',
      message: `docker ${args[0]} failed: ${reason}`,
      fix: `Run it by hand: docker ${args.map(quote).join(' ')}`,
      cause,
    });
  return new FleetError({
    code: 'DOCKER_FAILED',
    message: `could not ${script.purpose} in ${script.container}: ${reason}`,
    fix: `Run fleet try again. If it fails again, read: docker exec ${script.container} journalctl -b`,
    cause,
  });
}

function timedOut(
  args: readonly string[],
  { script }: DockerOptions,
  timeoutMs: number,
  cause: unknown,
): FleetError {
  const purpose = script === undefined ? '' : ` to ${script.purpose} in ${script.container}`;
  return new FleetError({
    code: 'DOCKER_FAILED',
    message: `docker ${args[0]}${purpose} took longer than ${timeoutMs / 1000} s`,
    fix: `Run the same command again. ${slowHostAdvice}`,
    cause,
  });
}

/**
 * The error if it means that Docker cannot be used at all.
 * @param said what the program printed; `undefined` if there is no such program
 */
export function whyUnusable(said: string | undefined, cause?: unknown): FleetError | undefined {
  const unusable = (message: string, fix: string): FleetError =>
    new FleetError({ code: 'NO_DOCKER', message, fix, blame: 'usage', cause });
  if (said === undefined)
    return unusable(
      'fleet try makes machines out of containers, and there is no program docker here',
      'Install Docker Engine or Docker Desktop: https://docs.docker.com/get-started/get-docker/ (Podman is not supported)',
    );
  if (/cannot connect to podman/i.test(said)) return podmanUnsupported();
  if (/permission denied/i.test(said) && /docker(?: daemon| API|\.sock|_engine)/i.test(said))
    return unusable(
      'this user may not use Docker',
      'Add the user to the group docker and log in again, or run fleet try with sudo.',
    );
  if (
    /cannot connect to the docker daemon|failed to connect to the docker API|error during connect|docker daemon is not running/i.test(
      said,
    )
  )
    return unusable(
      `Docker does not run, or not where DOCKER_HOST says: ${said.trim()}`,
      'Start Docker Desktop, or the service: sudo systemctl start docker',
    );
  return undefined;
}

export const useDocker = 'Use Docker Engine or Docker Desktop.';

/** @param what completes "fleet try does not support …" */
export function unsupported(what: string, advice: string): FleetError {
  return new FleetError({
    code: 'DOCKER_UNSUPPORTED',
    message: `fleet try does not support ${what}`,
    fix: `${advice} docs/try.md lists the engines that work.`,
    blame: 'usage',
  });
}

export function podmanUnsupported(): FleetError {
  return unsupported('Podman, which answers here in the place of Docker', useDocker);
}

/** @param endpoint `unix:///var/run/docker.sock`, `npipe:////./pipe/docker_engine`, `tcp://10.0.0.1:2376`, `ssh://me@host` */
export function isElsewhere(endpoint: string): boolean {
  const [, protocol = '', host = ''] = /^(\w+):\/\/(?:[^@/]*@)?(\[[^\]]*\]|[^:/]*)/.exec(endpoint) ?? [];
  return ['tcp', 'ssh', 'http', 'https'].includes(protocol) && !/^(?:127\.|localhost$|\[::1\]$|$)/.test(host);
}
