import { describe, expect, it } from 'vitest';
import { objectStoreOf, presignedUrl } from '../../../src/k3s/rules/object-store.ts';
import type { ObjectStore } from '../../../src/k3s/rules/object-store-place.ts';

function storeOf(settings: Readonly<Record<string, string>>): ObjectStore {
  const store = objectStoreOf((name) => settings[name]);
  if ('because' in store) throw new Error(store.because);
  return store;
}

const keys = {
  'etcd-s3-bucket': 'backups',
  'etcd-s3-access-key': 'AKIAIOSFODNN7EXAMPLE',
  'etcd-s3-secret-key': 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
};
/**
 * As minio-go v7.1.0, the client of k3s v1.36, makes them with PresignedGetObject for these keys and this time: endpoint, region, bucket,
 * lookup type, address, first half of the signature.
 */
const at = new Date('2026-12-20T09:07:11Z');
const made = `
s3.amazonaws.com eu-central-1 backups - https://backups.s3.dualstack.eu-central-1.amazonaws.com/a 760eb2a44ac4dcb4
s3.amazonaws.com:443 eu-central-1 my.backups - https://s3.dualstack.eu-central-1.amazonaws.com/my.backups/a a892653003b5e5ec
s3.amazonaws.com eu-central-1 my.backups - http://my.backups.s3.dualstack.eu-central-1.amazonaws.com/a 84ddbf44a071f739
s3.amazonaws.com eu-central-1 backups path https://s3.dualstack.eu-central-1.amazonaws.com/backups/a 69498826f872da1d
s3.amazonaws.com eu-central-1 my.backups DNS https://my.backups.s3.dualstack.eu-central-1.amazonaws.com/a 84ddbf44a071f739
s3.eu-west-1.amazonaws.com eu-west-1 backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
s3.eu-west-1.amazonaws.com us-east-1 backups - https://backups.s3.dualstack.us-east-1.amazonaws.com/a 2d91f1ea8a619422
s3.dualstack.eu-west-1.amazonaws.com eu-west-1 backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
s3-eu-west-1.amazonaws.com eu-west-1 backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
s3-external-1.amazonaws.com us-east-1 backups - https://backups.s3.dualstack.us-east-1.amazonaws.com/a 2d91f1ea8a619422
s3.us-gov-west-1.amazonaws.com us-gov-west-1 backups - https://backups.s3.dualstack.us-gov-west-1.amazonaws.com/a 023a3b4bdbbcf56a
s3-fips.us-gov-west-1.amazonaws.com us-gov-west-1 backups - https://backups.s3-fips.us-gov-west-1.amazonaws.com/a d8914f9f80ac618a
s3-fips.dualstack.us-east-2.amazonaws.com us-east-2 backups - https://backups.s3-fips.dualstack.us-east-2.amazonaws.com/a ed68f04989326509
s3.cn-north-1.amazonaws.com.cn cn-north-1 backups - https://backups.s3.dualstack.cn-north-1.amazonaws.com.cn/a fdefa3a7d0534150
s3.dualstack.cn-north-1.amazonaws.com.cn cn-north-1 backups - https://backups.s3.dualstack.cn-north-1.amazonaws.com.cn/a fdefa3a7d0534150
s3-accelerate.amazonaws.com eu-west-1 backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
s3-accelerate.dualstack.amazonaws.com eu-west-1 backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
bucket.vpce-1a2b3c4d-5e6f.s3.us-east-1.vpce.amazonaws.com us-east-1 backups - https://backups.bucket.vpce-1a2b3c4d-5e6f.s3.us-east-1.vpce.amazonaws.com/a 5fc48db382c3be08
x.s3-outposts.eu-central-1.amazonaws.com eu-central-1 backups - https://x.s3-outposts.eu-central-1.amazonaws.com/backups/a d8cc34765000fd9e
s3.us-iso-east-1.c2s.ic.gov us-iso-east-1 backups - https://s3.us-iso-east-1.c2s.ic.gov/backups/a 37c6a26984a12a9c
s3.amazonaws.com us-iso-east-1 backups - https://backups.s3.us-iso-east-1.c2s.ic.gov/a 2120da58259ddebf
storage.googleapis.com us-east-1 backups - https://backups.storage.googleapis.com/a 73ef8e2ebdee8c2f
storage.googleapis.com auto my.backups - https://storage.googleapis.com/my.backups/a 7bc1d33945fb5379
oss-eu-central-1.aliyuncs.com oss-eu-central-1 backups - https://backups.oss-eu-central-1.aliyuncs.com/a ae373daebb82597b
oss-eu-central-1.aliyuncs.com us-east-1 my.backups - https://my.backups.oss-eu-central-1.aliyuncs.com/a 873fde1a2224b882
oss.aliyun.example.com us-east-1 backups - https://backups.oss.aliyun.example.com/a d26974694a940f05
s3.fr-par.scw.cloud fr-par backups - https://s3.fr-par.scw.cloud/backups/a ca45d99d8ec00b0c
minio.lan:9000 us-east-1 backups - https://minio.lan:9000/backups/a 56bcc9de02510ba8
minio.lan:80 us-east-1 backups - http://minio.lan/backups/a 219d75f17d318f76
minio.lan:443 us-east-1 backups - https://minio.lan/backups/a 219d75f17d318f76
minio.lan:443 us-east-1 backups - http://minio.lan:443/backups/a 4d546b5bef2b43db
minio.lan:9000 us-east-1 backups dns https://backups.minio.lan:9000/a db0e09d7ba8efd74
[fd00::1]:443 us-east-1 backups - https://[fd00::1]/backups/a 31523c8d00efd7eb
[fd00::1]:9000 us-east-1 backups - https://[fd00::1]:9000/backups/a 6f87f87d1a614cbc
10.0.0.9 us-east-1 backups - https://10.0.0.9/backups/a 90e8857da7760771
S3.Amazonaws.com us-east-1 backups - https://S3.Amazonaws.com/backups/a 809f07e6f2dec96f
s3.eu-west-1.amazonaws.com - backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
s3.eu-west-1.amazonaws.com:8443 eu-west-1 backups - https://backups.s3.dualstack.eu-west-1.amazonaws.com/a faa02d23e4ad9f8c
elb-x.s3.eu-west-1.amazonaws.com eu-west-1 backups - https://elb-x.s3.eu-west-1.amazonaws.com/backups/a 795a35512be16922
s3.control.eu-west-1.amazonaws.com eu-west-1 backups - https://s3.control.eu-west-1.amazonaws.com/backups/a 7a2658e341eaf889
s3-website-us-east-1.amazonaws.com us-east-1 backups - https://backups.s3.dualstack.us-east-1.amazonaws.com/a 2d91f1ea8a619422
`;
const rows = made
  .trim()
  .split('\n')
  .map((line) => line.split(' ').map((word) => (word === '-' ? '' : word)));

describe('the address of a snapshot in an object store', () => {
  it.each(rows)(
    '%s %s %s %s',
    (endpoint = '', region = '', bucket = '', lookup = '', expected = '', half = '') => {
      const store = storeOf({
        ...keys,
        'etcd-s3-endpoint': endpoint,
        'etcd-s3-region': region,
        'etcd-s3-bucket': bucket,
        'etcd-s3-bucket-lookup-type': lookup,
        'etcd-s3-insecure': String(expected.startsWith('http:')),
      });
      const [address, query] = presignedUrl(store, 'a', at, 600).split('?');
      expect(address).toBe(expected);
      expect(new URLSearchParams(query).get('X-Amz-Signature')?.slice(0, 16)).toBe(half);
    },
  );

  it.each<[string, Readonly<Record<string, string>>, string, string, string]>([
    [
      'is signed with all its characters',
      { 'etcd-s3-folder': 'lab' },
      "a+b c'(é)~",
      'https://backups.s3.dualstack.us-east-1.amazonaws.com/lab/a%2Bb%20c%27%28%C3%A9%29~',
      'e9d491ffb3ad5c5b49ae5b42bef24f80238d94e3a00416fab9117f3674031c31',
    ],
    [
      'keeps a slash at the beginning of the folder, which k3s sends too',
      { 'etcd-s3-endpoint': 's3.lan', 'etcd-s3-folder': '/lab/one/' },
      'a',
      'https://s3.lan/backups//lab/one/a',
      '0cd710128c1529ef7ce81ad415f2877390fe394927cae9da1efac2e942e8e017',
    ],
  ])('%s', (_what, settings, name, expected, signature) => {
    const store = storeOf({ ...keys, ...settings });
    const [address, query] = presignedUrl(store, name, at, 600).split('?');
    expect(address).toBe(expected);
    expect(new URLSearchParams(query).get('X-Amz-Signature')).toBe(signature);
  });

  it('names the host of a region that is newer than k3s', () => {
    const store = storeOf({ ...keys, 'etcd-s3-region': 'eu-new-9' });
    expect(presignedUrl(store, 'a', at, 60)).toMatch(
      /^https:\/\/backups\.s3\.dualstack\.eu-new-9\.amazonaws\.com\/a\?/,
    );
  });

  it.each<[Readonly<Record<string, string>>, string]>([
    [{}, 'etcd-s3-bucket is not set'],
    [
      { 'etcd-s3-config-secret': 'mine' },
      'its settings are in the Secret mine of the cluster (etcd-s3-config-secret)',
    ],
    [
      { 'etcd-s3-bucket': 'b', 'etcd-s3-config-secret': 'mine' },
      'etcd-s3-access-key and etcd-s3-secret-key are not in the inventory',
    ],
  ])('%j: %s', (settings, because) => {
    expect(objectStoreOf((name) => settings[name])).toEqual({ because });
  });
});
