import type { InvalidValue } from '../rules/setting-problem.ts';

type Kind = 'number' | 'duration' | 'size' | 'thresholds' | 'resources' | 'gates';

/**
 * Arguments of Kubernetes components and of etcd that need a value of a certain kind. Others are not checked.
 * @see https://kubernetes.io/docs/reference/command-line-tools-reference/kubelet/ and https://etcd.io/docs/v3.6/op-guide/configuration/
 */
const kindOf: ReadonlyMap<string, Kind> = new Map([
  ...named(
    'number',
    `v max-pods pods-per-core pod-max-pids max-open-files registry-qps registry-burst event-qps event-burst kube-api-qps
kube-api-burst image-gc-high-threshold image-gc-low-threshold container-log-max-files node-status-max-images
oom-score-adj read-only-port healthz-port eviction-max-pod-grace-period quota-backend-bytes heartbeat-interval
election-timeout snapshot-count max-request-bytes node-cidr-mask-size node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6
terminated-pod-gc-threshold max-requests-inflight max-mutating-requests-inflight audit-log-maxage audit-log-maxbackup
audit-log-maxsize`,
  ),
  ...named(
    'duration',
    `node-status-update-frequency sync-frequency file-check-frequency http-check-frequency
streaming-connection-idle-timeout minimum-image-ttl-duration eviction-pressure-transition-period runtime-request-timeout
cpu-manager-reconcile-period volume-stats-agg-period cpu-cfs-quota-period node-monitor-period node-monitor-grace-period
event-ttl request-timeout`,
  ),
  ...named('size', 'container-log-max-size'),
  ...named('thresholds', 'eviction-hard eviction-soft'),
  ...named('resources', 'kube-reserved system-reserved eviction-minimum-reclaim'),
  ...named('gates', 'feature-gates'),
]);

function named(kind: Kind, names: string): readonly (readonly [string, Kind])[] {
  return names.split(/\s+/).map((name) => [name, kind] as const);
}

/** Whole numbers as Go reads them. */
export const wholeNumber = /^[-+]?(?:0[xX][\da-fA-F_]+|0[bB][01_]+|0[oO]?[0-7_]+|\d[\d_]*)$/;
/** @see https://pkg.go.dev/time#ParseDuration */
export const duration = /^[-+]?(?:0|(?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+)$/;
/** @see https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/ */
const quantity = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[KMGTPE]i|[numkMGTPE]|[eE][-+]?\d+)?$/;

/** The description, example and validator of each kind of value. */
const forms: Readonly<
  Record<Kind, { readonly what: string; readonly example: string; readonly fits: (value: string) => boolean }>
> = {
  number: { what: 'a whole number', example: '110', fits: (value) => wholeNumber.test(value) },
  duration: { what: 'a duration with a unit', example: '10s', fits: (value) => duration.test(value) },
  size: { what: 'a size', example: '10Mi', fits: (value) => quantity.test(value) },
  thresholds: {
    what: 'a list of signal<amount',
    example: 'memory.available<100Mi,nodefs.available<10%',
    fits: (value) =>
      each(
        value,
        /^\s*[\w.]+\s*<(.*)$/,
        (amount) => quantity.test(amount) || /^\d+(?:\.\d+)?%$/.test(amount),
      ),
  },
  resources: {
    what: 'a list of resource=amount',
    example: 'cpu=200m,memory=500Mi',
    fits: (value) =>
      each(
        value,
        /^\s*[\w.-]+\s*=(.*)$/,
        (amount) => quantity.test(amount) || /^\d+(?:\.\d+)?%$/.test(amount),
      ),
  },
  gates: {
    what: 'a list of Name=true or Name=false',
    example: 'SomeFeature=true',
    fits: (value) =>
      each(value, /^\s*(?:kube:)?\w+\s*=(.*)$/, (word) => /^(?:[01tf]|true|false)$/i.test(word)),
  },
};

function each(value: string, form: RegExp, fits: (amount: string) => boolean): boolean {
  return value
    .split(',')
    .filter((part) => part.trim() !== '')
    .every((part) => fits(form.exec(part)?.[1]?.trim() ?? ''));
}

/**
 * Checks one value of `kubelet-arg`, `kube-apiserver-arg` and the like: `name=value`, or only `name`, which k3s turns into `name=true`.
 * @see https://docs.k3s.io/cli/server#customized-flags-for-kubernetes-processes
 */
export function invalidArgument(text: string): InvalidValue | undefined {
  const [, name = '', value] = /^(?:--)?([^=]*)(?:=([\s\S]*))?$/.exec(text) ?? [];
  const known = kindOf.get(name.replace(/[-+]+$/, ''));
  const form = known === undefined ? undefined : forms[known];
  const [, word = '', rest = ''] = /^([\w.-]+)\s*[:\s]\s*(\S[\s\S]*)?$/.exec(name) ?? [];
  if (word !== '' || /^-|\s/.test(name) || name === '') {
    return {
      because: 'is not of the form name=value',
      fix:
        word === ''
          ? 'Write name=value, for example max-pods=200.'
          : `Write ${word}=${rest || value || 'VALUE'}.`,
      isFatal: true,
    };
  }
  if (form === undefined || (value !== undefined && form.fits(value))) return undefined;
  return {
    because: value === undefined ? `has no value: k3s would make it ${name}=true` : `needs ${form.what}`,
    fix: `Write ${form.what}, for example ${name}=${form.example}.`,
    isFatal: true,
  };
}
