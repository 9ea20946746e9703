import { anything, dictionary, flag, ignored, optional, text, whole } from '../../ansible/steps/arguments.ts';
import type { Wait } from '../../engine/action.ts';
import type { Fact } from '../../engine/fact.ts';
import { waitOnApi } from '../node/wait-obstacles.ts';
import { type DesiredCondition, objectReady } from '../rules/object-readiness.ts';
import type { FoundObjects } from './facts/kubernetes.ts';

export const defaultWaitSeconds = 120;

const usesK3sKubeconfig = 'Ignored: kubectl on the server uses the kubeconfig of k3s.';

/** The arguments that `kubectl` and `k8s_info` share. */
export const waiting = {
  wait: optional(flag('Waits until the objects are ready: replicas available, pods Ready, jobs complete.')),
  wait_timeout: optional(whole(`Seconds to wait. Default ${defaultWaitSeconds}.`, { minimum: 1 })),
  wait_condition: optional(
    dictionary('Waits for this condition instead: {type: Progressing, status: "True"}.'),
  ),
  server: optional(
    text(
      'The server on which kubectl runs. Default: this host if it is a server, else the first server of its cluster.',
    ),
  ),
  wait_sleep: optional(whole('Seconds between two checks while waiting. Default 1.', { minimum: 1 })),
  kubeconfig: optional(ignored(anything(usesK3sKubeconfig))),
  context: optional(ignored(anything(usesK3sKubeconfig))),
  host: optional(ignored(anything(usesK3sKubeconfig))),
  api_key: optional(ignored(anything(usesK3sKubeconfig))),
  ca_cert: optional(ignored(anything(usesK3sKubeconfig, { aliases: ['ssl_ca_cert'] }))),
  client_cert: optional(ignored(anything(usesK3sKubeconfig, { aliases: ['cert_file'] }))),
  client_key: optional(ignored(anything(usesK3sKubeconfig, { aliases: ['key_file'] }))),
  validate_certs: optional(ignored(anything(usesK3sKubeconfig, { aliases: ['verify_ssl'] }))),
};

interface Waiting {
  readonly wait?: boolean;
  readonly wait_timeout?: number;
  readonly wait_sleep?: number;
  readonly wait_condition?: Readonly<Record<string, unknown>>;
}

export type KnownObjects = Extract<FoundObjects, { objects: unknown }>;

/** Why the objects are not ready; `undefined` if they are, or if `wait` is off. */
export function notReadyYet(found: KnownObjects, args: Waiting): string | undefined {
  return args.wait === true ? firstNotReady(found, conditionOf(args)) : undefined;
}

/** @param missing the reason shown while no object is found; if omitted, finding no object ends the wait */
export function objectsWait(
  what: string,
  fact: Fact<FoundObjects>,
  host: string,
  args: Waiting,
  missing?: string,
): Wait {
  return waitOnApi({
    what,
    fact,
    host,
    holds: (found) => {
      if ('unavailable' in found) return found.unavailable;
      if (found.objects.length === 0 && missing !== undefined) return missing;
      return firstNotReady(found, conditionOf(args)) ?? true;
    },
    deadlineMs: (args.wait_timeout ?? defaultWaitSeconds) * 1000,
    everyMs: (args.wait_sleep ?? 1) * 1000,
  });
}

function conditionOf(args: Waiting): DesiredCondition | undefined {
  const { type, status } = args.wait_condition ?? {};
  if (type === undefined) return undefined;
  // YAML reads True as a boolean.
  const word = typeof status === 'boolean' ? (status ? 'True' : 'False') : status;
  return { type: String(type), ...(word === undefined ? {} : { status: String(word) }) };
}

function firstNotReady(found: KnownObjects, desired: DesiredCondition | undefined): string | undefined {
  return found.objects
    .map((object) => objectReady(object, desired))
    .find((answer): answer is string => answer !== true);
}
