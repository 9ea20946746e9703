import type { DeclaredProblem } from '../core/declare-error.ts';
import { FleetError } from '../core/errors.ts';
import { runProgram } from '../core/local-program.ts';
import type { ShellScript } from '../core/shell.ts';
import {
  type ContainerScript,
  containerScriptFailed,
  dockerAccessDenied,
  dockerFailed,
  dockerNotInstalled,
  dockerNotRunning,
  dockerTimedOut,
  podmanUnsupported,
} from './error-codes.ts';
import { retryDocker } from './retry-docker.ts';

const defaultTimeoutMs = 120_000;

export interface DockerOptions {
  /** Before FLEET_TIMEOUT_FACTOR. */
  readonly timeoutMs?: number;
  /** How long temporary errors are retried, before FLEET_TIMEOUT_FACTOR. */
  readonly retriesMs?: number;
  /** Set for a `docker exec` with a script, so that errors do not quote the script. */
  readonly script?: ContainerScript;
}

/** The output of `docker`. @throws FleetError NO_DOCKER, DOCKER_UNSUPPORTED, DOCKER_FAILED */
export async function docker(args: readonly string[], options: DockerOptions = {}): Promise<string> {
  const run = async (): Promise<string> => {
    const { stdout, stderr, failure } = await runProgram('docker', args, {
      env: { ...process.env, LC_ALL: 'C' },
      timeoutMs: options.timeoutMs ?? defaultTimeoutMs,
    });
    if (failure === undefined) return stdout.trim();
    if (failure.kind === 'timeout')
      throw new FleetError(dockerTimedOut({ args, script: options.script, reason: failure.reason }));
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
  return new FleetError(
    script === undefined ? dockerFailed({ args, reason }) : containerScriptFailed({ ...script, reason }),
  );
}

/**
 * An error if the output shows that Docker cannot be used at all.
 * @param stderr the stderr of docker; `undefined` if docker was not found
 */
export function whyUnusable(stderr: string | undefined): FleetError | undefined {
  if (stderr === undefined) return unusableEngine(dockerNotInstalled());
  if (/cannot connect to podman/i.test(stderr)) return unusableEngine(podmanUnsupported());
  if (/permission denied/i.test(stderr) && /docker(?: daemon| API|\.sock|_engine)/i.test(stderr))
    return unusableEngine(dockerAccessDenied());
  if (
    /cannot connect to the docker daemon|failed to connect to the docker API|error during connect|docker daemon is not running/i.test(
      stderr,
    )
  )
    return unusableEngine(dockerNotRunning({ stderr }));
  return undefined;
}

/** Unlike `usageError`, leaves Docker's output unescaped. */
export function unusableEngine(problem: DeclaredProblem): FleetError {
  return new FleetError({ ...problem, blame: 'usage' });
}

/** @param endpoint `unix:///var/run/docker.sock`, `npipe:////./pipe/docker_engine`, `tcp://10.0.0.1:2376`, `ssh://me@host` */
export function isRemoteEndpoint(endpoint: string): boolean {
  const [, protocol = '', host = ''] = /^(\w+):\/\/(?:[^@/]*@)?(\[[^\]]*\]|[^:/]*)/.exec(endpoint) ?? [];
  return ['tcp', 'ssh', 'http', 'https'].includes(protocol) && !/^(?:127\.|localhost$|\[::1\]$|$)/.test(host);
}
