import type { ImageName } from '../../rules/image-name.ts';

type Mapping = Readonly<Record<string, unknown>>;

/**
 * Whether registries.yaml tells nodes where to get images of this registry: from a mirror, or with a password or certificate of its own.
 * @param registries the mapping in the file
 * @see https://docs.k3s.io/installation/private-registry
 */
export function isConfigured(registries: Mapping, { registry }: ImageName): boolean {
  const { mirrors, configs } = registries;
  const mirror = mapping(mirrors)[registry] ?? mapping(mirrors)['*'];
  const endpoints = mapping(mirror).endpoint;
  return (Array.isArray(endpoints) && endpoints.length > 0) || Object.hasOwn(mapping(configs), registry);
}

function mapping(value: unknown): Mapping {
  return value !== null && typeof value === 'object' && !Array.isArray(value) ? (value as Mapping) : {};
}
