import { createHash, createHmac } from 'node:crypto';
import { switchValue } from './effective-setting.ts';
import { encoded, type ObjectStore, placeOf } from './object-store-place.ts';

/** The reason why fleet does not know the object store: its settings are in a Secret of the cluster, or incomplete. */
export interface NoObjectStore {
  readonly because: string;
}

/** The name of the Secret with the settings. `undefined` if any other setting is set, because then k3s ignores the Secret. */
export function settingsSecretOf(setting: (name: string) => string | undefined): string | undefined {
  const others = ['endpoint', 'bucket', 'access-key', 'secret-key', 'region', 'folder'];
  return others.some((name) => setting(`etcd-s3-${name}`) !== undefined)
    ? undefined
    : setting('etcd-s3-config-secret');
}

/**
 * @param setting returns a setting of k3s by its name
 * @see https://docs.k3s.io/cli/etcd-snapshot#s3-compatible-object-store-support
 */
export function objectStoreOf(setting: (name: string) => string | undefined): ObjectStore | NoObjectStore {
  const of = (name: string): string | undefined => setting(`etcd-s3-${name}`);
  const [bucket, accessKey, secretKey] = [of('bucket'), of('access-key'), of('secret-key')];
  const secret = settingsSecretOf(setting);
  if (secret !== undefined)
    return { because: `its settings are in the Secret ${secret} of the cluster (etcd-s3-config-secret)` };
  if (!bucket) return { because: 'etcd-s3-bucket is not set' };
  if (!accessKey || !secretKey)
    return { because: 'etcd-s3-access-key and etcd-s3-secret-key are not in the inventory' };
  const endpoint = of('endpoint') || 's3.amazonaws.com';
  const lookup = of('bucket-lookup-type')?.toLowerCase();
  return {
    endpoint,
    bucket,
    // Only an empty region is taken from the endpoint.
    region: of('region') ?? 'us-east-1',
    folder: of('folder') ?? '',
    accessKey,
    secretKey,
    sessionToken: of('session-token') || undefined,
    tls: switchValue(of('insecure')) !== 'true',
    skipVerify: switchValue(of('skip-ssl-verify')) === 'true',
    endpointCa: of('endpoint-ca') || undefined,
    proxy: of('proxy') || undefined,
    lookup: lookup === 'dns' || lookup === 'path' ? lookup : 'auto',
  };
}

/**
 * A URL that gives access to one object for a limited time, with an AWS Signature Version 4 in its query.
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-query-string-auth.html
 */
export function presignedUrl(store: ObjectStore, name: string, at: Date, validS: number): string {
  const { host, path, region, service } = placeOf(store, name);
  const stamp = at.toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const day = stamp.slice(0, 8);
  const scope = `${day}/${region}/${service}/aws4_request`;
  const parameters: readonly (readonly [string, string])[] = [
    ['X-Amz-Algorithm', 'AWS4-HMAC-SHA256'],
    ['X-Amz-Credential', `${store.accessKey}/${scope}`],
    ['X-Amz-Date', stamp],
    ['X-Amz-Expires', String(validS)],
    ...(store.sessionToken === undefined ? [] : [['X-Amz-Security-Token', store.sessionToken] as const]),
    ['X-Amz-SignedHeaders', 'host'],
  ];
  const query = parameters.map(([key, value]) => `${encoded(key)}=${encoded(value)}`).join('&');
  const canonical = ['GET', path, query, `host:${host}`, '', 'host', 'UNSIGNED-PAYLOAD'].join('\n');
  const hash = createHash('sha256').update(canonical).digest('hex');
  const key = [day, region, service, 'aws4_request'].reduce<string | Buffer>(hmac, `AWS4${store.secretKey}`);
  const signature = hmac(key, ['AWS4-HMAC-SHA256', stamp, scope, hash].join('\n')).toString('hex');
  return `${store.tls ? 'https' : 'http'}://${host}${path}?${query}&X-Amz-Signature=${signature}`;
}

function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}
