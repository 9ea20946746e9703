import { FleetError } from '../core/errors.ts';
import { runProgram } from '../core/local-program.ts';
import { quote, type ShellScript } from '../core/shell.ts';
import { slowHostAdvice } from '../core/timeout-factor.ts';
import { retryDocker } from './retry-docker.ts';

const defaultTimeoutMs = 120_000;

export interface DockerOptions {
  /** Before FLEET_TIMEOUT_FACTOR. */
  readonly timeoutMs?: number;
  /** How long temporary errors are retried, before FLEET_TIMEOUT_FACTOR. */
  readonly retriesMs?: number;
  /** Set for a `docker exec` with a script, so that errors do not quote the script. `purpose` completes "could not …". */
  readonly script?: { readonly container: string; readonly purpose: string };
}

/** The output of `docker`. @throws FleetError NO_DOCKER, DOCKER_UNSUPPORTED, DOCKER_FAILED */
export async function docker(args: readonly string[], options: DockerOptions = {}): Promise<string> {
  const run = async (): Promise<string> => {
    const { stdout, stderr, failure } = await runProgram('docker', args, {
      env: { ...process.env, LC_ALL: 'C' },
      timeoutMs: options.timeoutMs ?? defaultTimeoutMs,
    });
    if (failure === undefined) return stdout.trim();
    if (failure.kind === 'timeout') throw timedOut(args, options, failure.reason);
    const unusable = whyUnusable(failure.kind === 'not-found' ? undefined : stderr);
    throw unusable ?? failed(args, options, stderr.trim() || failure.reason);
  };
  return retryDocker(`run docker ${args[0]}`, run, options.retriesMs);
}

/** Runs a script as root in a container, and returns its output. @param purpose completes "could not …" */
export function runIn(container: string, purpose: string, script: ShellScript): Promise<string> {
  return docker(['exec', container, 'sh', '-c', script.text], { script: { container, purpose } });
}

function failed(args: readonly string[], { script }: DockerOptions, reason: string): FleetError {
  if (script === undefined)
    return new FleetError({
      code: 'DOCKER_FAILED',
      message: `docker ${args[0]} failed: ${reason}`,
      fix: `Run it by hand: docker ${args.map(quote).join(' ')}`,
    });
  return new FleetError({
    code: 'DOCKER_FAILED',
    message: `could not ${script.purpose} in ${script.container}: ${reason}`,
    fix: `Run fleet try again. If it fails again, read: docker exec ${script.container} journalctl -b`,
  });
}

function timedOut(args: readonly string[], { script }: DockerOptions, reason: string): FleetError {
  const purpose = script === undefined ? '' : ` to ${script.purpose} in ${script.container}`;
  return new FleetError({
    code: 'DOCKER_FAILED',
    message: `docker ${args[0]}${purpose} ${reason}`,
    fix: `Run the same command again. ${slowHostAdvice}`,
  });
}

/**
 * An error if the output shows that Docker cannot be used at all.
 * @param stderr the stderr of docker; `undefined` if docker was not found
 */
export function whyUnusable(stderr: string | undefined): FleetError | undefined {
  const unusable = (message: string, fix: string): FleetError =>
    new FleetError({ code: 'NO_DOCKER', message, fix, blame: 'usage' });
  if (stderr === undefined)
    return unusable(
      'fleet try needs docker, which was not found',
      'Install Docker Engine or Docker Desktop: https://docs.docker.com/get-started/get-docker/ (Podman is not supported)',
    );
  if (/cannot connect to podman/i.test(stderr)) return podmanUnsupported();
  if (/permission denied/i.test(stderr) && /docker(?: daemon| API|\.sock|_engine)/i.test(stderr))
    return unusable(
      'this user may not use Docker',
      'Add the user to the group docker and log in again, or run fleet try with sudo.',
    );
  if (
    /cannot connect to the docker daemon|failed to connect to the docker API|error during connect|docker daemon is not running/i.test(
      stderr,
    )
  )
    return unusable(
      `Docker is not running, or DOCKER_HOST is wrong: ${stderr.trim()}`,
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
  return unsupported('Podman, which provides the docker command or socket here', useDocker);
}

/** @param endpoint `unix:///var/run/docker.sock`, `npipe:////./pipe/docker_engine`, `tcp://10.0.0.1:2376`, `ssh://me@host` */
export function isRemoteEndpoint(endpoint: string): boolean {
  const [, protocol = '', host = ''] = /^(\w+):\/\/(?:[^@/]*@)?(\[[^\]]*\]|[^:/]*)/.exec(endpoint) ?? [];
  return ['tcp', 'ssh', 'http', 'https'].includes(protocol) && !/^(?:127\.|localhost$|\[::1\]$|$)/.test(host);
}
