import type { KnownChart } from './chart-entry.ts';
import { certManager } from './known/cert-manager.ts';
import { longhorn } from './known/longhorn.ts';
import { metallb } from './known/metallb.ts';
import { rancher } from './known/rancher.ts';
import { traefik } from './known/traefik.ts';

export const knownCharts: ReadonlyMap<string, KnownChart> = new Map([
  ['metallb', metallb],
  ['cert-manager', certManager],
  ['traefik', traefik],
  ['longhorn', longhorn],
  ['rancher', rancher],
]);
