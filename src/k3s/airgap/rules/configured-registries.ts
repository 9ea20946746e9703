import { asDict, type Dict } from '../../../core/dict.ts';
import type { ImageName } from '../../rules/image-name.ts';

/**
 * Whether registries.yaml has a mirror, credentials or TLS settings for the image's registry.
 * @param registries the parsed file
 * @see https://docs.k3s.io/installation/private-registry
 */
export function isConfigured(registries: Dict, { registry }: ImageName): boolean {
  const { mirrors, configs } = registries;
  const mirror = asDict(mirrors)[registry] ?? asDict(mirrors)['*'];
  const endpoints = asDict(mirror).endpoint;
  return (Array.isArray(endpoints) && endpoints.length > 0) || Object.hasOwn(asDict(configs), registry);
}
