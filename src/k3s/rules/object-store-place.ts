import { posix } from 'node:path';

/** The object store for snapshots, from the etcd-s3-* settings of k3s. */
export interface ObjectStore {
  /** `s3.example.com` or `s3.example.com:9000`. */
  readonly endpoint: string;
  readonly bucket: string;
  readonly region: string;
  /** The key prefix, as written; can be empty. */
  readonly folder: string;
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken: string | undefined;
  readonly tls: boolean;
  readonly skipVerify: boolean;
  /** A file on the server, or certificates in base64. */
  readonly endpointCa: string | undefined;
  /** A URL, or `none` for a direct connection regardless of the environment. */
  readonly proxy: string | undefined;
  readonly lookup: 'auto' | 'dns' | 'path';
}

/** Where k3s has put an object. @see `makeTargetURL` in https://github.com/minio/minio-go/blob/v7.1.0/api.go */
export function placeOf(
  { endpoint, bucket, folder, region, lookup, tls }: ObjectStore,
  name: string,
): { readonly host: string; readonly path: string; readonly region: string; readonly service: string } {
  // k3s joins them like a path, so a slash at the beginning is part of the key.
  const key = posix.join(folder, name).split('/').map(encoded).join('/');
  const named = endpoint.replace(/:\d+$/, '');
  const requestRegion = region || regionOf(named) || 'us-east-1';
  const host = isAmazon(named)
    ? amazonHost(named, requestRegion)
    : endpoint.replace(tls ? /:443$/ : /:80$/, '');
  const isOutpost = outposts.test(named);
  return {
    ...(isVirtualHosted(endpoint, bucket, lookup, tls)
      ? { host: `${bucket}.${host}`, path: `/${key}` }
      : { host, path: `/${encoded(bucket)}/${key}` }),
    region: requestRegion,
    service: isOutpost ? 's3-outposts' : 's3',
  };
}

/** Whether the bucket is part of the host name, and not of the path. */
function isVirtualHosted(
  endpoint: string,
  bucket: string,
  lookup: ObjectStore['lookup'],
  tls: boolean,
): boolean {
  if (lookup !== 'auto') return lookup === 'dns';
  if (endpoint.includes('aliyun')) return true;
  // A wildcard certificate covers only one label below the endpoint.
  if (tls && bucket.includes('.')) return false;
  const named = endpoint.replace(/:\d+$/, '');
  return isAmazon(named) || named === 'storage.googleapis.com';
}

const outposts = /^.+\.s3-outposts\.[a-z0-9-]+\.amazonaws\.com$/;
const privateLink = /^(?:bucket|accesspoint)\.vpce-.*\.s3\.(.+)\.vpce\.amazonaws\.com$/;

function isAmazon(host: string): boolean {
  if (outposts.test(host) || /elb.*\.amazonaws\.com(\.cn)?$/.test(host)) return false;
  return (
    host === 's3.amazonaws.com' || host === 's3-external-1.amazonaws.com' || regionOf(host) !== undefined
  );
}

function regionOf(host: string): string | undefined {
  const patterns = [
    /^s3-fips\.(?:dualstack\.)?(.+)\.amazonaws\.com$/,
    /^s3-(?!external-1\.)(.+)\.amazonaws\.com$/,
    /^s3\.(?:dualstack\.)?(cn.+)\.amazonaws\.com\.cn$/,
    /^s3\.(?:dualstack\.)?(?!dualstack\.|control\.|website-)(.+)\.amazonaws\.com$/,
    privateLink,
  ];
  return patterns.map((pattern) => pattern.exec(host)?.[1]).find((region) => region !== undefined);
}

/**
 * The host for a region. Amazon's other hosts answer requests for newer regions with an error. Endpoints of FIPS and PrivateLink stay,
 * because traffic may have to go through them.
 */
function amazonHost(endpoint: string, region: string): string {
  if (endpoint.startsWith('s3-fips') || privateLink.test(endpoint)) return endpoint;
  if (region.startsWith('us-iso-')) return `s3.${region}.c2s.ic.gov`;
  if (region.startsWith('us-isob-')) return `s3.${region}.sc2s.sgov.gov`;
  return `s3.dualstack.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
}

/** Percent-encodes everything except letters, digits and `-._~`, as SigV4 requires. */
export function encoded(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
