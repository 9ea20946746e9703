import { componentFlags } from './component-settings.ts';
import type { SettingSources } from './effective-setting.ts';

/** @see https://etcd.io/docs/v3.6/op-guide/maintenance/#space-quota */
const defaultQuotaBytes = 2 * 1024 ** 3;

/** As in etcd, 0 is the default and a negative value is no limit. */
export function effectiveQuota(written = 0): number {
  return written < 0 ? Number.POSITIVE_INFINITY : written || defaultQuotaBytes;
}

export function quotaOf(settings: SettingSources): number {
  return effectiveQuota(Number(componentFlags('etcd-arg', settings).get('quota-backend-bytes')));
}

export interface EtcdSpace {
  readonly quotaBytes: number;
  readonly sizeBytes?: number | undefined;
}

export function isNearlyFull({ quotaBytes, sizeBytes = 0 }: EtcdSpace): boolean {
  return sizeBytes >= 0.8 * quotaBytes;
}

/** A new quota must be above this. */
export function exhaustedBytes({ quotaBytes, sizeBytes = 0 }: EtcdSpace): number {
  return Math.max(quotaBytes, sizeBytes);
}

/** The setting that doubles the quota, for advice. */
export function higherQuota(space: EtcdSpace): string {
  return `quota-backend-bytes=${2 * exhaustedBytes(space)} as one item of the list etcd-arg in server_config_yaml`;
}
