import { type ExecFileException, execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { FleetError } from '../../core/errors.ts';
import { quote } from '../../core/shell.ts';
import { whyFailed } from '../../core/system-failure.ts';
import type { K3sArch } from '../../k3s/rules/version.ts';
import { retryDocker } from './retry-docker.ts';

const longestMs = 120_000;
const largestAnswer = 64 * 1024 * 1024;

/**
 * What the program `docker` prints.
 * @param retriesMs how long temporary errors are tried again
 * @throws FleetError NO_DOCKER, DOCKER_FAILED
 */
export async function docker(
  args: readonly string[],
  timeoutMs = longestMs,
  retriesMs?: number,
): Promise<string> {
  const ask = async (): Promise<string> => {
    try {
      const { stdout } = await promisify(execFile)('docker', [...args], {
        env: { ...process.env, LC_ALL: 'C' },
        timeout: timeoutMs,
        maxBuffer: largestAnswer,
      });
      return stdout.trim();
    } catch (thrown) {
      const { code, killed, stderr = '' } = thrown as ExecFileException & { readonly stderr?: string };
      const why = killed ? `it took longer than ${timeoutMs / 1000} s` : stderr.trim() || whyFailed(thrown);
      throw whyUnusable(code === 'ENOENT' ? undefined : stderr, thrown) ?? failed(args, why, thrown);
    }
  };
  return retryDocker(`run docker ${args[0]}`, ask, retriesMs);
}

function failed(args: readonly string[], why: string, cause: unknown): FleetError {
  return new FleetError({
    code: 'DOCKER_FAILED',
    message: `docker ${args[0]} failed: ${why}`,
    fix: `Run it by hand: docker ${args.map(quote).join(' ')}`,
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
      'Install Docker Engine or Docker Desktop: https://docs.docker.com/get-started/get-docker/',
    );
  if (/permission denied/i.test(said) && /docker(?: daemon|\.sock|_engine)/i.test(said))
    return unusable(
      'this user may not use Docker',
      'Add the user to the group docker and log in again, or run fleet try with sudo.',
    );
  if (/cannot connect to the docker daemon|error during connect|docker daemon is not running/i.test(said))
    return unusable(
      `Docker does not run, or not where DOCKER_HOST says: ${said.trim()}`,
      'Start Docker Desktop, or the service: sudo systemctl start docker',
    );
  return undefined;
}

/** Docker on this machine. */
export interface DockerEngine {
  /** The processor of its containers. */
  readonly arch: K3sArch;
}

/** Asks whether Docker can be used. @throws FleetError NO_DOCKER */
export async function findDocker(): Promise<DockerEngine> {
  const [arch, endpoint] = await Promise.all([
    docker(['version', '--format', '{{.Server.Arch}}']),
    // Older programs, and podman's, know no contexts.
    docker(['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}']).catch(() => ''),
  ]);
  if (isElsewhere(process.env.DOCKER_HOST || endpoint))
    throw new FleetError({
      code: 'NO_DOCKER',
      message: `Docker runs on another machine, ${process.env.DOCKER_HOST || endpoint}, whose containers cannot be reached from here`,
      fix: 'Run fleet try there, or choose Docker on this machine: docker context use default, with DOCKER_HOST not set.',
      blame: 'usage',
    });
  return { arch: arch === 'arm64' || arch === 'arm' ? arch : 'amd64' };
}

/** @param endpoint `unix:///var/run/docker.sock`, `npipe:////./pipe/docker_engine`, `tcp://10.0.0.1:2376`, `ssh://me@host` */
export function isElsewhere(endpoint: string): boolean {
  const [, protocol = '', host = ''] = /^(\w+):\/\/(?:[^@/]*@)?(\[[^\]]*\]|[^:/]*)/.exec(endpoint) ?? [];
  return ['tcp', 'ssh', 'http', 'https'].includes(protocol) && !/^(?:127\.|localhost$|\[::1\]$|$)/.test(host);
}
