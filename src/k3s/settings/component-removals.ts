import { commaParts } from '../../core/words.ts';
import { disabledIn } from '../rules/addons.ts';
import { type ComponentArgument, componentArguments } from '../rules/component-settings.ts';
import { effectiveSetting, type SettingSources, switchValue } from '../rules/effective-setting.ts';
import { hasFeature, k3sFeatures } from '../rules/k3s-features.ts';
import type { Role } from '../rules/paths.ts';
import type { InvalidValue } from '../rules/setting-problem.ts';
import type { K3sVersion } from '../rules/version.ts';
import {
  type Component,
  lockedGates,
  removedAdmissionPlugins,
  removedFlags,
  removedGates,
  removedLogFlags,
} from './component-history.ts';
import { etcdReplacement } from './etcd-removals.ts';

/** An argument on which a Kubernetes component exits, and k3s with it, or that etcd ignores. */
export interface RemovedArgument extends InvalidValue {
  /** `kubelet-arg` */
  readonly setting: string;
  /** As it is written. It may contain a secret, unlike `because`. */
  readonly value: string;
  /** The flag or feature gate of Kubernetes that was removed. */
  readonly name?: string;
}

/** The switches of a server that keep a component from starting. */
const disabledBy: Readonly<Record<Component, readonly string[]>> = {
  'kube-apiserver': ['disable-apiserver'],
  'kube-controller-manager': ['disable-controller-manager'],
  'kube-scheduler': ['disable-scheduler'],
  'kube-cloud-controller-manager': [],
  kubelet: ['disable-agent'],
  'kube-proxy': ['disable-agent', 'disable-kube-proxy'],
};

/** The flags, feature gates and admission plugins in a node's settings that its Kubernetes version has removed or locked. */
export function removedArguments(
  role: Role,
  sources: SettingSources,
  version: K3sVersion,
): readonly RemovedArgument[] {
  const components =
    role === 'server' ? (Object.keys(disabledBy) as Component[]) : (['kubelet', 'kube-proxy'] as const);
  const ofKubernetes = components.flatMap((component) => {
    const args = componentArguments(`${component}-arg`, sources);
    if (args.length === 0 || !isStarted(component, sources)) return [];
    // The servers decide whether an agent runs kube-proxy.
    const isFatal = !(role === 'agent' && component === 'kube-proxy');
    // An emulated version has the locks of that version, in all components of the process.
    const isEmulated = componentArguments('kube-apiserver-arg', sources).some(
      ({ flag }) => flag === 'emulated-version',
    );
    const gates = new Map(isEmulated ? [] : args.flatMap(gatesOf));
    return args.flatMap((argument) =>
      problemsOf(component, argument, gates)
        .filter(({ since }) => since <= version.minor)
        .filter(({ name }, index, all) => all.findIndex((other) => other.name === name) === index)
        .map(({ name, because }) => ({
          setting: argument.setting,
          value: argument.text,
          name,
          because: `${because}: ${component} would not start`,
          fix: `Remove ${name} from ${argument.setting}.`,
          isFatal,
        })),
    );
  });
  return role === 'server' ? [...ofKubernetes, ...ignoredByEtcd(sources, version)] : ofKubernetes;
}

/** etcd would exit on such a flag, but k3s passes its arguments in a config file, whose unknown keys etcd skips in silence. */
function ignoredByEtcd(sources: SettingSources, version: K3sVersion): readonly RemovedArgument[] {
  if (!hasFeature(version, 'noExperimentalEtcdFlags')) return [];
  return componentArguments('etcd-arg', sources).flatMap(({ setting, text, flag, value }) => {
    const replacement = etcdReplacement(flag, value);
    if (replacement === undefined) return [];
    return {
      setting,
      value: text,
      because: `has the flag ${flag}, which is removed from etcd 3.7 (k3s ${k3sFeatures.noExperimentalEtcdFlags.since} and later): etcd would ignore it`,
      fix: `Replace ${flag} with ${replacement}, which etcd 3.6 knows too.`,
      isFatal: false,
    };
  });
}

function isStarted(component: Component, sources: SettingSources): boolean {
  if (component === 'kube-cloud-controller-manager') return !disabledIn(sources).has('ccm');
  return disabledBy[component].every((name) => effectiveSetting(name, sources) !== 'true');
}

interface Problem {
  readonly name: string;
  /** The first minor version of Kubernetes 1 with this problem. */
  readonly since: number;
  readonly because: string;
}

/**
 * The problems of an argument in any version. The removal of a gate comes before its lock.
 * @param gates the last value of each gate that can be locked
 */
function problemsOf(
  component: Component,
  argument: ComponentArgument,
  gates: ReadonlyMap<string, string | undefined>,
): readonly Problem[] {
  const flag = flagOf(argument);
  if (component === 'kube-apiserver' && /^(?:(?:en|dis)able-admission-plugins|admission-control)$/.test(flag))
    return commaParts(argument.value).flatMap((name) =>
      removal('admission plugin', name, removedAdmissionPlugins),
    );
  return [
    ...removal('flag', flag, removedLogFlags),
    ...removal('flag', flag, removedFlags[component]),
    ...gatesOf(argument).flatMap(([name, value]) => [
      ...removal('feature gate', name, removedGates),
      ...(gates.get(name) === value ? lock(name, value) : []),
    ]),
  ];
}

function removal(
  kind: string,
  name: string,
  removed: ReadonlyMap<string, number> | undefined,
): readonly Problem[] {
  const since = removed?.get(name);
  if (since === undefined) return [];
  return [
    {
      name,
      since,
      because: `has the ${kind} ${name}, which is removed from Kubernetes v1.${since} and later`,
    },
  ];
}

function lock(name: string, value: string | undefined): readonly Problem[] {
  const other = value === 'true' ? 'false' : 'true';
  const since = lockedGates[other].get(name);
  if (since === undefined) return [];
  return [
    {
      name,
      since,
      because: `sets the feature gate ${name} to ${value}, which is locked to ${other} in Kubernetes v1.${since} and later`,
    },
  ];
}

/** k3s takes a final `+` or `-` to mean append or prepend, and Kubernetes reads `_` as `-`. */
function flagOf({ flag }: ComponentArgument): string {
  return flag.replace(/[-+]+$/, '').replaceAll('_', '-');
}

function gatesOf(
  argument: ComponentArgument,
): readonly (readonly [name: string, value: string | undefined])[] {
  if (flagOf(argument) !== 'feature-gates') return [];
  return commaParts(argument.value).map((pair) => {
    const [name = '', value] = pair.split('=').map((part) => part.trim());
    return [name.replace(/^kube:/, ''), switchValue(value)];
  });
}
