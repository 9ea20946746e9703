import type { FleetError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { k3sArchitectures } from '../k3s/rules/version.ts';
import { docker, isRemoteEndpoint, unusableEngine } from './docker.ts';
import {
  containersNotLinux,
  dockerArchUnsupported,
  dockerIsRemote,
  dockerRemapsUsers,
  dockerTooOld,
  noDockerEngine,
  podmanUnsupported,
  rootlessDocker,
} from './error-codes.ts';

/** Docker on this machine. */
export interface DockerEngine {
  /** The CPU architecture of its containers, as a GOARCH value. */
  readonly arch: string;
  readonly os: string;
  readonly version: string;
  /** True if Docker's client is connected to Podman's socket. */
  readonly isPodman: boolean;
}

/** The parts of `docker version --format '{{json .}}'` that matter here. */
interface VersionOutput {
  /** Only Podman's client has `OsArch`. */
  readonly Client?: { readonly OsArch?: string };
  readonly Server?: {
    readonly Arch?: string;
    readonly Os?: string;
    readonly Version?: string;
    readonly Components?: readonly { readonly Name?: string }[] | null;
  } | null;
}

/** Checks that `docker` is connected to an engine on this machine. @throws FleetError NO_DOCKER, DOCKER_UNSUPPORTED */
export async function findDocker(): Promise<DockerEngine> {
  const [version, context] = await Promise.all([
    docker(['version', '--format', '{{json .}}']),
    // Older clients, and Podman's, have no contexts.
    docker(['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}']).catch(() => ''),
  ]);
  const engine = parseEngine(version);
  const endpoint = process.env.DOCKER_HOST || context;
  if (!isRemoteEndpoint(endpoint)) return engine;
  throw unusableEngine(dockerIsRemote({ endpoint }));
}

/** @param output of `docker version`, in JSON @throws FleetError DOCKER_UNSUPPORTED if the client is not Docker's */
export function parseEngine(output: string): DockerEngine {
  const { Client, Server }: VersionOutput = orElse(() => JSON.parse(output) ?? {}, {});
  if (Client?.OsArch !== undefined) throw unusableEngine(podmanUnsupported());
  const { Arch: arch, Os: os, Version: version, Components: components } = Server ?? {};
  if (arch === undefined || os === undefined || version === undefined) throw unusableEngine(noDockerEngine());
  const isPodman = components?.some(({ Name }) => /podman/i.test(Name ?? '')) === true;
  return { arch, os, version, isPodman };
}

/** Checks that a new cluster can run on an engine. @throws FleetError DOCKER_UNSUPPORTED */
export async function checkEngine(engine: DockerEngine): Promise<void> {
  const options = await docker(['info', '--format', '{{json .SecurityOptions}}']);
  const error = whyUnsupported(engine, options);
  if (error !== undefined) throw error;
}

/** @param securityOptions of `docker info`: `["name=seccomp,profile=builtin","name=rootless"]` */
export function whyUnsupported(engine: DockerEngine, securityOptions: string): FleetError | undefined {
  if (engine.isPodman) return unusableEngine(podmanUnsupported());
  if (engine.os !== 'linux') return unusableEngine(containersNotLinux({ os: engine.os }));
  if (!k3sArchitectures.some((arch) => arch === engine.arch))
    return unusableEngine(dockerArchUnsupported({ arch: engine.arch }));
  // --cgroupns came with 20.10, which followed 19.03.
  if (/^(?:1\.|1[789]\.)/.test(engine.version))
    return unusableEngine(dockerTooOld({ version: engine.version }));
  if (/\bname=rootless\b/.test(securityOptions)) return unusableEngine(rootlessDocker());
  if (/\bname=userns\b/.test(securityOptions)) return unusableEngine(dockerRemapsUsers());
  return undefined;
}

/** The k3s architecture for an engine's containers. */
export function k3sArchOf({ arch }: DockerEngine): K3sArch {
  return k3sArchitectures.find((one) => one === arch) ?? 'amd64';
}
