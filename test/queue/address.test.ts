import { expect, test } from 'vitest';
import { parseQueueAddress } from '../../src/queue/address.ts';

test.each([
  ['redis://queue', { shown: 'redis://queue:6379', host: 'queue', port: 6379, database: 0 }, undefined],
  ['redis://:s3cret@queue:7000/2\n', { shown: 'redis://queue:7000/2', port: 7000, database: 2 }, 's3cret'],
  ['redis://s3cret@queue/', { shown: 'redis://queue:6379' }, 's3cret'],
  ['rediss://ann:a%2Fb@c@queue', { user: 'ann', tls: { servername: 'queue' } }, 'a/b@c'],
  ['rediss://[fd00::1]', { shown: 'rediss://[fd00::1]:6379', host: 'fd00::1', tls: {} }, undefined],
])('reads %j', (text, fields, password) => {
  const address = parseQueueAddress(text, '--queue');
  expect(address).toMatchObject(fields);
  expect(address.password?.reveal()).toBe(password);
  expect(address.user).toBe('user' in fields ? fields.user : undefined);
});

test.each([
  's3cret@queue:6379',
  'http://:s3cret@queue',
  'redis://',
  'redis://ann:s3cret/x@queue',
  'redis://ann:12/s3cret@queue',
  'redis://ann:12#s3cret@queue',
  'redis://:s3cret%@queue',
  'redis://queue?password=s3cret',
  'redis://:s3cret@queue:99999',
])('refuses %j without quoting it', (text) => {
  expect(() => parseQueueAddress(text, 'FLEET_QUEUE')).toThrow(/^FLEET_QUEUE is not the URL(?!.*s3cret)/);
});
