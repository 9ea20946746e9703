import { asDict } from '../../../core/dict.ts';

/**
 * Which hosts containerd contacts for the mirrors in registries.yaml, and with which entry of `configs`.
 * Source: `getHostConfigs` in pkg/agent/containerd/config.go of k3s.
 */

type Registries = Readonly<Record<string, unknown>>;

interface Endpoint {
  readonly mirror: string;
  /** The only key of `configs` that applies: its host, with the port if the endpoint has one. */
  readonly key: string;
  readonly usesTls: boolean;
}

function keyOf(address: string): string {
  const host = address
    .replace(/^\w+:\/\//, '')
    .replace(/\/.*/, '')
    .replace(/.*@/, '');
  return host === 'registry-1.docker.io' ? 'docker.io' : host;
}

function mirrorEndpoints({ mirrors }: Registries): readonly Endpoint[] {
  return Object.entries(asDict(mirrors)).flatMap(([mirror, settings]) => {
    const { endpoint } = asDict(settings);
    const addresses = Array.isArray(endpoint) ? endpoint.filter((one) => typeof one === 'string') : [];
    return addresses.map((address) => ({
      mirror,
      key: keyOf(address),
      // Without a scheme, a port on localhost means HTTP.
      usesTls: !/^(?:http:\/\/|(?:localhost|127\.[\d.]+|\[::1\]):(?!443\b))/i.test(address),
    }));
  });
}

/** Whether containerd contacts a registry by its own name only after the endpoints of a mirror have failed. */
export function isMirrored(registries: Registries, name: string): boolean {
  // A registry with its own entry does not get the endpoints of `*`.
  const isListed = name in asDict(registries.mirrors) || name in asDict(registries.configs);
  return mirrorEndpoints(registries).some(({ mirror }) => mirror === (isListed ? name : '*'));
}

/** A section of `configs` that seems meant for an endpoint, but does not apply to it. */
export interface MisplacedConfig {
  readonly written: string;
  readonly sections: readonly string[];
  /** The key that it needs. */
  readonly endpoint: string;
}

/** It is usual to give these a login for the case that their mirror fails. */
const publicRegistry =
  /^(?:docker\.io|ghcr\.io|quay\.io|(?:\w+\.)?gcr\.io|registry\.gitlab\.com|public\.ecr\.aws|nvcr\.io)$/;

export function misplacedConfigs(registries: Registries): readonly MisplacedConfig[] {
  const configs = Object.entries(asDict(registries.configs));
  const endpoints = mirrorEndpoints(registries);
  const has = (config: unknown, section: string): boolean =>
    Object.keys(asDict(asDict(config)[section])).length > 0;
  const applies = (written: string, { key }: Endpoint): boolean =>
    written === key || (written === 'registry-1.docker.io' && key === 'docker.io');
  const withoutPort = (key: string): string => key.replace(/:\d+$/, '');
  return configs.flatMap(([written, config]) => {
    if (endpoints.some((endpoint) => applies(written, endpoint))) return [];
    const meant = endpoints.filter(
      ({ mirror, key }) =>
        [mirror, '*'].includes(written) || withoutPort(keyOf(written)) === withoutPort(key),
    );
    const misplaced = meant.flatMap((endpoint) => {
      const own = configs.find(([key]) => applies(key, endpoint))?.[1];
      const sections = [
        ...(endpoint.usesTls ? ['tls'] : []),
        ...(publicRegistry.test(written) ? [] : ['auth']),
      ].filter((section) => has(config, section) && !has(own, section));
      return sections.length === 0 ? [] : { written, sections, endpoint: endpoint.key };
    });
    return [...new Map(misplaced.map((one) => [one.endpoint, one])).values()];
  });
}
