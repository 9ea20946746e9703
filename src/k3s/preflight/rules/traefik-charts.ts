import { isSince, type K3sVersion } from '../../rules/version.ts';

/** A version of the Traefik chart of k3s that does not accept all values of the one before it. */
export interface TraefikChart {
  readonly version: number;
  /** The first release of k3s with it of each minor version. Source: manifests/traefik.yaml of k3s. */
  readonly since: readonly string[];
  /** What users have to change. */
  readonly change: string;
}

/** @see https://github.com/traefik/traefik-helm-chart/releases */
const charts: readonly TraefikChart[] = [
  {
    version: 34,
    since: ['v1.32.2+k3s1'],
    change: 'it has Traefik 3 instead of 2, and certResolvers is called certificatesResolvers',
  },
  {
    version: 39,
    since: ['v1.32.13+k3s1', 'v1.33.9+k3s1', 'v1.34.5+k3s1', 'v1.35.2+k3s1'],
    change: 'it refuses unknown values, and HTTP options of ports are below ports.NAME.http',
  },
  {
    version: 40,
    since: ['v1.33.13+k3s1', 'v1.34.9+k3s1', 'v1.35.6+k3s1', 'v1.36.2+k3s1'],
    change: 'service.type is called service.spec.type, and kubernetesIngressNginx kubernetesIngressNGINX',
  },
];

/** The charts with such changes that an upgrade brings, oldest first. */
export function newTraefikCharts(from: K3sVersion, to: K3sVersion): readonly TraefikChart[] {
  return charts.filter(({ since }) => isSince(to, since) && !isSince(from, since));
}
