import { componentArguments } from './component-settings.ts';
import type { SettingSources } from './effective-setting.ts';

/** Amounts by signal, as in a KubeletConfiguration. `null` removes a signal. */
type Amounts = Readonly<Record<string, unknown>>;

/** The eviction settings in one configuration file of the kubelet. */
export interface EvictionConfig {
  readonly evictionHard?: Amounts | undefined;
  readonly evictionMinimumReclaim?: Amounts | undefined;
}

export interface EvictionThreshold {
  /** `nodefs.available<5%` */
  readonly setting: string;
  readonly belowBytes: number;
  /** Evictions end when this much is free. */
  readonly untilBytes: number;
}

/** The defaults are those of k3s, for nodefs and imagefs alike. Source: pkg/daemons/agent of k3s. */
const hard = { flag: 'eviction-hard', field: 'evictionHard', byDefault: '5%' } as const;
const reclaim = {
  flag: 'eviction-minimum-reclaim',
  field: 'evictionMinimumReclaim',
  byDefault: '10%',
} as const;

/**
 * `undefined` if the kubelet does not watch this signal.
 * @param configs in the kubelet's order; `undefined` for a k3s that passes its defaults as flags, which override all files
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/
 */
export function evictionThreshold(
  signal: 'nodefs.available' | 'imagefs.available',
  sizeBytes: number,
  sources: SettingSources,
  configs: readonly EvictionConfig[] | undefined,
): EvictionThreshold | undefined {
  const amountOf = ({ flag, field, byDefault }: typeof hard | typeof reclaim): string => {
    const flags = componentArguments('kubelet-arg', sources).filter(
      (one) => one.flag.replace(/[-+]$/, '') === flag,
    );
    // Files are merged by signal. A flag replaces all signals, unless `NAME+=` adds to a flag of k3s.
    const keepsDefault = flags.every((one) => configs === undefined && one.flag !== flag);
    const inFiles = (configs ?? []).map((config) => config[field]?.[signal]);
    const inFlags = flags
      .flatMap(({ value }) => value.split(','))
      .map((part) => part.split(/[<=]/).map((word) => word.trim()))
      .map(([name, amount]) => (name === signal ? amount : undefined));
    const amounts = [...(keepsDefault ? [byDefault, ...inFiles] : []), ...inFlags];
    return String(amounts.findLast((amount) => amount !== undefined) ?? '0');
  };
  const amount = amountOf(hard);
  const belowBytes = bytesIn(amount, sizeBytes);
  // The kubelet takes 100% for "off".
  if (amount === '100%' || !(belowBytes > 0)) return undefined;
  const untilBytes = belowBytes + (bytesIn(amountOf(reclaim), sizeBytes) || 0);
  return { setting: `${signal}<${amount}`, belowBytes, untilBytes };
}

/** A percentage or a Kubernetes quantity; NaN for other text. */
function bytesIn(amount: string, sizeBytes: number): number {
  if (amount.endsWith('%')) return (Number(amount.slice(0, -1)) * sizeBytes) / 100;
  const [, count = amount, prefix = '', binary] = /^(.+)([kKMGTPE])(i)?$/.exec(amount) ?? [];
  return Number(count) * (binary ? 1024 : 1000) ** ['', ...'KMGTPE'].indexOf(prefix.toUpperCase());
}
