import { expect, test } from 'vitest';
import { parseQueueAddress } from '../../src/queue/address.ts';
import { checkServer, connect } from '../../src/queue/redis.ts';
import { RedisServer, redisPassword } from './redis-server.ts';

/** The codes and fixes of the warnings, or of the error. */
async function saidAt(url: string): Promise<string[]> {
  const said: string[] = [];
  const add = ({ code, message, fix }: { code: string; message: string; fix?: string }): void =>
    void said.push(`${code}: ${message}. ${fix}`);
  await connect(parseQueueAddress(url, '--queue'), {
    emit: (event) => (event.kind === 'notice' ? add(event.warning) : undefined),
  }).then((redis) => redis.disconnect(), add);
  expect(said.join()).not.toContain(redisPassword.slice(-10));
  return said;
}

test.each([
  ['appendonly yes', undefined],
  ['appendonly no', /^QUEUE_NOT_PERSISTENT: .*appendonly yes/],
  ['maxmemory-policy allkeys-lru', /^QUEUE_SETTING: .* is allkeys-lru.*maxmemory-policy noeviction/],
  ['rename-command INFO ""', /^QUEUE_REFUSED: .*unknown command/],
])('a Redis with %j', async (setting, expected) => {
  await using redis = await RedisServer.start(() => [setting]);
  expect(await saidAt(redis.url())).toEqual(expected ? [expect.stringMatching(expected)] : []);
});

test('a wrong login, a missing database and a closed port have their own errors', async () => {
  await using redis = await RedisServer.start();
  expect(await saidAt(redis.url().replace('@127', 'x@127'))).toEqual([expect.stringMatching(/^QUEUE_LOGIN/)]);
  expect(await saidAt(`redis://127.0.0.1:${redis.port}`)).toEqual([expect.stringMatching(/^QUEUE_LOGIN/)]);
  expect(await saidAt(`${redis.url()}/99`)).toEqual([expect.stringMatching(/^QUEUE_REFUSED.*out of range/)]);
  await redis.kill();
  expect(await saidAt(redis.url())).toEqual([expect.stringMatching(/^QUEUE_UNREACHABLE.*nothing listens/)]);
});

test.each([
  ['redis_version:6.0.16', 'QUEUE_VERSION'],
  ['redis_version:7.0.15\r\nrole:slave', 'QUEUE_SETTING'],
  ['redis_version:7.0.15\r\ncluster_enabled:1', 'QUEUE_SETTING'],
])('refuses a server that reports %j', (info, code) => {
  expect(() => checkServer(`# Server\r\n${info}\r\n`, 'redis://queue')).toThrow(
    expect.objectContaining({ code }),
  );
});
